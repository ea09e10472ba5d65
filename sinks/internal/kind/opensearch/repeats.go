package opensearch

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"forebay/sinks"
)

// ForgetsBatches implements [sinks.Forgetter]. There is no mark to lower.
func (k *sink) ForgetsBatches() {}

// Removal implements [sinks.RepeatFinder].
func (k *sink) Removal(context.Context, sinks.Redelivery) sinks.Removal {
	note := "Each record replaces its document. Delete the documents whose index or key was wrong, or that are now filtered out. " +
		"In a data stream, or behind an alias that has rolled over, delete all documents of these records."
	if k.settings.Absent == keep {
		note += ` With absent = "keep", a record replaces only its own fields. Remove those that the mapping no longer gives.`
	}
	if k.settings.Order == byOffset {
		note += " A document that another program has changed or deleted has a greater version than its record. " +
			"Delete it, and wait for index.gc_deletes, by default a minute."
	}
	return sinks.Removal{Note: note}
}

// FindRepeats implements [sinks.RepeatFinder].
func (k *sink) FindRepeats(ctx context.Context, _ sinks.Redelivery) (sinks.Repeats, error) {
	defer k.client.Close()
	var found struct {
		Indices []struct{}
		Aliases []struct{}
		Streams []struct{} `json:"data_streams"`
	}
	err := searcher{k.client}.call(ctx, http.MethodGet, "/_resolve/index/"+k.pattern(), "", &found)
	switch {
	case hasStatus(err, http.StatusNotFound):
		return sinks.RepeatsNone, nil
	case err != nil:
		return "", err
	case len(found.Streams) > 0 || len(found.Aliases) > 0:
		return sinks.RepeatsPossible, nil
	case len(found.Indices) == 0:
		return sinks.RepeatsNone, nil
	}
	return sinks.RepeatsReplace, nil
}

// pattern matches all indexes of the sink, in a path.
func (k *sink) pattern() string {
	return strings.ReplaceAll(url.PathEscape(k.index.With("*")), "%2A", "*")
}

// Deduplicates implements [sinks.Deduplicator]. Only the lost log knew whether ids has been changed,
// so a sample of the documents must tell.
func (k *sink) Deduplicates(ctx context.Context) (bool, error) {
	if !k.settings.namesOrigins() {
		return false, nil
	}
	defer k.client.Close()
	repeats, err := k.FindRepeats(ctx, sinks.Redelivery{})
	if repeats != sinks.RepeatsReplace {
		return repeats == sinks.RepeatsNone, err
	}
	const query = `{"size":1000,"_source":false,"query":{"function_score":{"random_score":{}}}}`
	var sample page
	if err := (searcher{k.client}).call(ctx, http.MethodPost, "/"+k.pattern()+"/_search", query, &sample); err != nil {
		return false, err
	}
	return !slices.ContainsFunc(sample.Hits.Hits, func(d document) bool { return parseID(d.ID).naming == afterLog }), nil
}
