package audit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/readback"
	"forebay/sinks/mapping"
)

// Destination is a sink that has been built for audits. One audit at a time may use it.
type Destination struct {
	settings config.Sink
	sink     *sinkbuild.Sink
	// pinned is nil unless the sink's columns come from mapping.schema.
	pinned *mapping.Program
}

// lastingError says why a sink cannot be verified for as long as its settings stay the same.
type lastingError struct{ error }

func lastingf(format string, args ...any) error { return lastingError{fmt.Errorf(format, args...)} }

// IsLasting reports whether an error will recur until the sink's settings change.
func IsLasting(err error) bool {
	_, lasts := errors.AsType[lastingError](err)
	return lasts
}

// NewDestination fails if the sink's destination can never be read back. join receives each sink
// that is built, before it connects.
func NewDestination(ctx context.Context, file *config.File, name string, settings config.Sink, join func(*sinkbuild.Sink)) (_ *Destination, err error) {
	d := &Destination{settings: settings}
	build := func(c config.Sink) (*sinkbuild.Sink, error) {
		d.pinned, _ = c.Fetched.(*mapping.Program)
		sink, err := sinkbuild.New(name, c, io.Discard, slog.New(slog.DiscardHandler))
		if err == nil {
			join(sink)
		}
		return sink, err
	}
	d.sink, err = build(settings)
	if err == nil && sinkbuild.LacksColumns(settings) {
		d.sink, err = (&sinkbuild.Completer{Settings: settings, Build: build}).Complete(ctx)
	}
	switch {
	case err != nil:
		return nil, err
	case d.sink.ReadBack.Rows == nil:
		return nil, lastingf("a sink of kind %s cannot be read back", settings.Kind())
	case file.WritesPerNode(name):
		return nil, lastingf("each node writes to its own destination, and the log does not record which destination received each batch")
	}
	return d, nil
}

// openReader fails if the destination cannot be read back.
func (s *sinkCheck) openReader(ctx context.Context) (err error) {
	var d *Destination
	if live := s.audit.live; live != nil {
		d = live.Destination
	} else if d, err = NewDestination(ctx, s.audit.File, s.Sink, s.audit.settingsOf(s.Sink), func(*sinkbuild.Sink) {}); err != nil {
		return err
	}
	if s.reader, err = d.sink.ReadBack.Rows.ReadBack(ctx); err != nil {
		return err
	}
	s.traits, s.built, s.pinned = s.reader.Traits(), d.sink, d.pinned
	return nil
}

// unstoredFields is the reason in [readback.Traits.Unproved] for values that no column has.
const unstoredFields = "fields that are not stored"

// currentTraits returns what the reader has found so far, and adds the fields that the mapping
// has withheld from it.
func (s *sinkCheck) currentTraits() readback.Traits {
	traits := s.reader.Traits()
	if s.pinned == nil {
		return traits
	}
	fields := s.pinned.UnpinnedFields()
	if len(fields) == 0 {
		return traits
	}
	slices.Sort(fields)
	note := fmt.Sprintf("The schema version in mapping.schema does not contain the fields %.64q. Their values are not stored, and were not compared.", fields)
	traits.Notes = append(slices.Clip(traits.Notes), note)
	traits.Unproved = append(slices.Clip(traits.Unproved), unstoredFields)
	return traits
}

func (s *sinkCheck) configuredTopics() []string {
	return destinations.ConfiguredTopics(&s.audit.File.Config, s.Sink)
}

// topicsInLog lists the topics that the sink gets, or got at the start of the log.
func (s *sinkCheck) topicsInLog() (topics []string) {
	gets := s.audit.File.SinkGets(s.Sink)
	for _, v := range s.audit.views {
		got := destinations.RoutesOf(v, s.Sink, s.configuredTopics()).At(v.FirstSeq())
		for _, topic := range v.Topics() {
			former := got == nil || got(topic)
			if (gets(topic) || former) && !slices.Contains(topics, topic) {
				topics = append(topics, topic)
			}
		}
	}
	return topics
}

// checkTopics fails if rows do not tell the sink's topics apart. Topics without a record in the
// audit count too, because their older rows are in the table.
func (s *sinkCheck) checkTopics() error {
	if s.traits.Confuses == nil {
		return nil
	}
	topics := s.topicsInLog()
	for n, topic := range topics {
		if i := slices.IndexFunc(topics[:n], func(other string) bool { return s.traits.Confuses(topic, other) }); i >= 0 {
			return errConfused(topics[i], topic)
		}
	}
	return nil
}

func errConfused(a, b string) error {
	return fmt.Errorf("the sink's rows do not distinguish topic %s from topic %s: add columns with the values topic and receiver to the mapping", a, b)
}
