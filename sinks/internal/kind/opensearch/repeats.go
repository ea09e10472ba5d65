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
func (k *sink) Removal(ctx context.Context, again sinks.Redelivery) sinks.Removal {
	if again.Renumbered && !k.settings.keyed() {
		if found, err := k.FindRepeats(ctx, again); err != nil || found == sinks.RepeatsPossible {
			return sinks.Removal{Note: "These records may not replace their existing documents, because a document ID that contains a batch ID will change, " +
				"and an alias or a data stream may have rolled over. Delete all documents of these records. " +
				"If other documents remain, resuming the sink requires --accept-repeats."}
		}
	}
	note := "Each record replaces its existing document. Delete any documents that were written with the wrong index or key, " +
		"or whose records are now filtered out. If the index is a data stream or an alias that has rolled over, delete all documents of these records."
	if k.settings.Absent == keep {
		note += ` With absent = "keep", a record replaces only the fields that it contains, so remove any fields that the mapping no longer produces.`
	}
	if k.settings.Order == byOffset {
		note += " If another program has changed or deleted a document, the document's version is higher than its record's. " +
			"Delete such a document, and wait for index.gc_deletes (one minute by default) to pass."
	}
	return sinks.Removal{Note: note}
}

// FindRepeats implements [sinks.RepeatFinder].
func (k *sink) FindRepeats(ctx context.Context, again sinks.Redelivery) (sinks.Repeats, error) {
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
	case again.Renumbered && !k.settings.keyed():
		return k.repeatsByOrigin(ctx)
	}
	return sinks.RepeatsReplace, nil
}

// repeatsByOrigin judges records that come in other batches. They replace only documents that are
// named after their origin. ids may have been changed, so a sample of the documents must tell.
func (k *sink) repeatsByOrigin(ctx context.Context) (sinks.Repeats, error) {
	const query = `{"size":1000,"_source":false,"query":{"function_score":{"random_score":{}}}}`
	var sample page
	if err := (searcher{k.client}).call(ctx, http.MethodPost, "/"+k.pattern()+"/_search", query, &sample); err != nil {
		return "", err
	}
	stays := func(d document) bool { return !k.settings.namesOrigins() || parseID(d.ID).naming == afterLog }
	if slices.ContainsFunc(sample.Hits.Hits, stays) {
		return sinks.RepeatsPossible, nil
	}
	return sinks.RepeatsReplace, nil
}

// pattern matches all indexes of the sink, in a path.
func (k *sink) pattern() string {
	return strings.ReplaceAll(url.PathEscape(k.index.With("*")), "%2A", "*")
}

// Deduplicates implements [sinks.Deduplicator].
func (k *sink) Deduplicates(ctx context.Context) (bool, error) {
	if !k.settings.namesOrigins() {
		return false, nil
	}
	repeats, err := k.FindRepeats(ctx, sinks.Redelivery{Renumbered: true})
	return repeats == sinks.RepeatsNone || repeats == sinks.RepeatsReplace, err
}
