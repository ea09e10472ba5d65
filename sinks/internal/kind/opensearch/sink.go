package opensearch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/placeholder"
)

type sink struct {
	*bulk.Sink
	*encoder
	client   *bulk.Client
	mapper   sinks.Mapper
	delivery sinks.Guarantee
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	client, errClient := bulk.NewClient(&s.Options, s.Servers(), env)
	encoder, errEncoder := newEncoder(s, env.Mapper)
	if err := errors.Join(errClient, errEncoder); err != nil {
		return nil, err
	}
	k := &sink{encoder: encoder, client: client, mapper: env.Mapper, delivery: env.Delivery}
	k.Sink = bulk.New(bulk.Config{
		Client: client, Protocol: k, Destination: s.destination(), Mapper: env.Mapper,
		Rows: encoder.newRows(env.Mapper), Replaces: true,
	})
	encoder.id = k.Identity()
	return k, nil
}

// Open implements [sinks.Sink]. It fails at a wrong address, so that the address can be corrected.
func (k *sink) Open(ctx context.Context, id sinks.Identity) error {
	answer, err := k.client.Do(ctx, bulk.Request{Method: http.MethodGet, Path: "/"})
	var about struct{ Version struct{ Number string } }
	status, _ := errors.AsType[*bulk.StatusError](err)
	switch {
	case status != nil && status.Code == http.StatusForbidden: // a login that may only write
	case err != nil:
		return err
	case json.Unmarshal(answer, &about) != nil || about.Version.Number == "":
		return fmt.Errorf("%s is neither OpenSearch nor Elasticsearch: give the url of the REST API, without an index", k.settings.Servers()[0])
	}
	return k.Sink.Open(ctx, id)
}

// Deliver implements [sinks.Sink].
func (k *sink) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) error {
	for {
		known := k.names.streamCount()
		err := k.Sink.Deliver(ctx, b, settle)
		if !errors.Is(err, errStream) || k.names.streamCount() == known {
			return err
		}
	}
}

// Notices implements [sinks.Notifier].
func (k *sink) Notices() []string {
	if !k.names.indirect.Load() || k.delivery == sinks.AtLeastOnce {
		return nil
	}
	return []string{fmt.Sprintf("%s leads to an alias or a data stream, so delivery is at least once: "+
		"a record that is repeated after a rollover makes a second document. "+
		`Use concrete indexes, such as events-{day}, or accept that with delivery = "at-least-once"`, k.settings.Index)}
}

// Warnings implements [sinks.Warner].
func (k *sink) Warnings() []string {
	for _, part := range k.index {
		if field, _, _ := placeholder.Parse(part.Name); k.settings.keyed() && field.IsTime() {
			return []string{"index has {" + part.Name + "}, so a later record of a key may go to another index, and replace nothing"}
		}
	}
	return nil
}

// ForgetsBatches implements [sinks.Forgetter]. There is no mark to lower.
func (k *sink) ForgetsBatches() {}

// Removal implements [sinks.RepeatFinder].
func (k *sink) Removal(context.Context, sinks.Redelivery) sinks.Removal {
	note := "Each record replaces its document. Delete the documents whose index or key was wrong, or that are now filtered out. " +
		"In a data stream, or behind an alias that has rolled over, delete all documents of these records."
	if k.settings.keyed() {
		note += " A document that another program has changed or deleted has a greater version than its record. " +
			"Delete it, and wait for index.gc_deletes, by default a minute."
	}
	return sinks.Removal{Note: note}
}

// FindRepeats implements [sinks.RepeatFinder].
func (k *sink) FindRepeats(ctx context.Context, _ sinks.Redelivery) (sinks.Repeats, error) {
	defer k.client.Close()
	pattern := strings.ReplaceAll(url.PathEscape(k.index.With("*")), "%2A", "*")
	answer, err := k.client.Do(ctx, bulk.Request{Method: http.MethodGet, Path: "/_resolve/index/" + pattern})
	if status, ok := errors.AsType[*bulk.StatusError](err); ok && status.Code == http.StatusNotFound {
		return sinks.RepeatsNone, nil
	}
	var found struct {
		Indices []struct{}
		Aliases []struct{}
		Streams []struct{} `json:"data_streams"`
	}
	if err == nil {
		err = json.Unmarshal(answer, &found)
	}
	switch {
	case err != nil:
		return "", err
	case len(found.Streams) > 0 || len(found.Aliases) > 0:
		return sinks.RepeatsPossible, nil
	case len(found.Indices) == 0:
		return sinks.RepeatsNone, nil
	}
	return sinks.RepeatsReplace, nil
}
