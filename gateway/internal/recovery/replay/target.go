package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/delivery/topicinfo"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/hint"
	"forebay/internal/record"
	"forebay/receiver"
	"forebay/sinks"
)

// target builds the lanes' sinks, and words what is wrong with their destination.
type target struct {
	name string
	// settings have the columns of the schema, so all lanes get the same ones.
	settings config.Sink
	place    string
	// claimant is nil if the destination stores no owner.
	claimant sinks.Claimant
	// elsewhere is the advice to use a new destination.
	elsewhere string

	stdout  io.Writer
	level   slog.LevelVar
	logger  *slog.Logger
	readers func(topic string) []sinks.Reader
	origins topicinfo.Finder
}

func newTarget(ctx context.Context, j *job) (*target, error) {
	t := &target{name: j.Sink, settings: j.settings(), stdout: &lockedWriter{to: j.Stdout}, readers: readersOf(j)}
	t.origins = topicinfo.Finder{File: j.File, Sink: j.Sink, Lanes: len(j.views), Kafka: j.Kafka}
	t.level.Set(slog.LevelError)
	t.logger = slog.New(slog.NewTextHandler(lineWriter(j.Say), &slog.HandlerOptions{Level: &t.level, ReplaceAttr: revealed}))
	sink, err := t.build(t.settings)
	if err != nil {
		return nil, err
	}
	if j.AsDelivered && sink.Ownership.Adoptable == nil {
		return nil, fmt.Errorf("--as-delivered requires a destination that records which batches it has received, and a sink of kind %s does not: omit the flag", t.settings.Kind())
	}
	t.place = sink.Destination()
	t.claimant = sink.Ownership.Claimant
	t.elsewhere = fmt.Sprintf("configure a new destination for sink %s", j.Sink)
	if sinkbuild.WritesTopics(&t.settings) {
		t.elsewhere = fmt.Sprintf("set a new group for sink %s", j.Sink)
	}
	if err := t.checkNotLive(j.views); err != nil || !sinkbuild.LacksColumns(t.settings) {
		return t, err
	}
	completer := sinkbuild.Completer{Settings: t.settings, Build: func(c config.Sink) (*sinkbuild.Sink, error) {
		t.settings = c
		return t.build(c)
	}}
	return t, j.retry(ctx, firstTries, func(ctx context.Context) error {
		_, err := completer.Complete(ctx)
		return err
	})
}

func (t *target) build(c config.Sink) (*sinkbuild.Sink, error) {
	sink, err := sinkbuild.New(t.name, c, t.stdout, t.logger)
	if err != nil {
		return nil, err
	}
	sink.Delivery.SetSource(t.readers)
	sink.Delivery.SetOrigins(t.origins.Find)
	return sink, nil
}

// showWarnings is called once the lanes are open. An opening warns that the destination lacks the
// earlier batches, which is what a replay asks for.
func (t *target) showWarnings() { t.level.Set(slog.LevelWarn) }

// checkNotLive refuses the destinations that the log knows. They may have no owner yet.
//
// A destination in Kafka ends with its group, which also names the transactions. The same group
// would fence a live producer even from another topic. The addresses do not count there, because
// one cluster has many.
//
// The place of a table on a server names no database. So the sink's name must match too, and
// otherwise the table's owner decides.
func (t *target) checkNotLive(views []*waltool.View) error {
	if t.settings.Place() == (sinks.Place{}) {
		return nil // a stream belongs to its process
	}
	onServer := t.settings.Place() == sinks.Place{Key: "table", Shared: true}
	scheme, _, _ := strings.Cut(t.place, "/")
	for _, v := range views {
		for _, live := range v.Sinks() {
			sameGroup := sinkbuild.WritesTopics(&t.settings) && strings.HasPrefix(live.Destination, scheme) && path.Base(live.Destination) == path.Base(t.place)
			switch samePlace := withoutOptions(live.Destination) == withoutOptions(t.place); {
			case sameGroup, samePlace && !onServer:
				return t.errLive(v.Form.Gateway, live.Name)
			case samePlace && live.Name == t.name:
				return fmt.Errorf("%w. If this table is in a different database, give the replay's sink a different name", t.errLive(v.Form.Gateway, live.Name))
			}
		}
	}
	return nil
}

// withoutOptions cuts the ids and the routing off an index, which stays the same place with others.
func withoutOptions(destination string) string {
	if strings.HasPrefix(destination, "opensearch:") {
		destination, _, _ = strings.Cut(destination, "?")
	}
	return destination
}

func (t *target) errLive(gateway, sink string) error {
	return fmt.Errorf("%s belongs to sink %s of gateway %s, and a replay never writes to a gateway's destination. In a copy of the configuration file, %s",
		t.place, sink, gateway, t.elsewhere)
}

// explain replaces the text of an error that refuses the destination. A sink's own advice is for
// the operator of a node.
func (t *target) explain(err error) error {
	var text string
	switch {
	case errors.Is(err, sinks.ErrFenced):
		text = "was taken over by a later run of this replay, or by a run with --to end. Wait for that run to finish, or repeat its command. " +
			"If there was no such run, check this machine's clock"
	case errors.Is(err, sinks.ErrForeign):
		text = "is not a new destination: another replay or program has written to it. Wait for that process to finish, or " + t.elsewhere
	case errors.Is(err, sinks.ErrAhead):
		text = "contains batches that are not in this copy of the log. Use a newer copy, or " + t.elsewhere
	case errors.Is(err, sinks.ErrAbsent), errors.Is(err, sinks.ErrLacks):
		text = "no longer contains the data that this replay wrote. Restore the data, or " + t.elsewhere + ", using a different name"
	default:
		return err
	}
	return sinks.Permanent(hint.Reword(err, t.place+" "+text))
}

// readersOf tells a sinks.LoopGuard what the gateway reads. A pattern spares no topic here,
// because the gateway does not know the replay's sink. A running node may have another
// configuration, so the topics of its log count too.
func readersOf(j *job) func(topic string) []sinks.Reader {
	clusters := func(prefix string) (ids []string) {
		for _, v := range j.views {
			if id, _ := v.Value(receiver.ValueKey(prefix, receiver.ClusterKey)); id != "" {
				ids = append(ids, id)
			}
		}
		return ids
	}
	return func(topic string) (readers []sinks.Reader) {
		for _, from := range j.File.KafkaSources() {
			if named := slices.Contains(from.Kafka.Topics, topic); named || from.Kafka.Matcher()(topic) {
				readers = append(readers, sinks.Reader{Table: from.Key("kafka"), ByPattern: !named, Clusters: clusters(from.Prefix())})
			}
		}
		for _, v := range j.views {
			for _, logged := range v.Topics() {
				if prefix, name := record.SplitTopic(logged); j.running && name == topic && clusters(prefix) != nil {
					readers = append(readers, sinks.Reader{Table: "the running node's kafka", Clusters: clusters(prefix)})
				}
			}
		}
		return readers
	}
}

// revealed drops the time of a sink's message, and the marks around record data. Whoever replays
// can read the log anyway.
func revealed(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return slog.String(a.Key, record.Reveal(a.Value.String()))
}

// lineWriter takes one line with each Write.
type lineWriter func(line string)

// Write implements io.Writer.
func (w lineWriter) Write(p []byte) (int, error) {
	w(strings.TrimSpace(string(p)))
	return len(p), nil
}

// lockedWriter lets the lanes share a stream.
type lockedWriter struct {
	mu sync.Mutex
	to io.Writer
}

// Write implements io.Writer.
func (w *lockedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.to.Write(p)
}
