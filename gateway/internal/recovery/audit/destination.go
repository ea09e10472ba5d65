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

// openReader fails if the destination cannot be read back.
func (s *sinkCheck) openReader(ctx context.Context) error {
	settings := s.audit.File.Sinks[s.Sink]
	build := func(c config.Sink) (*sinkbuild.Sink, error) {
		s.pinned, _ = c.Fetched.(*mapping.Program)
		return sinkbuild.New(s.Sink, c, io.Discard, slog.New(slog.DiscardHandler))
	}
	sink, err := build(settings)
	if err == nil && sinkbuild.LacksColumns(settings) {
		sink, err = (&sinkbuild.Completer{Settings: settings, Build: build}).Complete(ctx)
	}
	switch {
	case err != nil:
		return err
	case sink.ReadBack.Rows == nil:
		return fmt.Errorf("a sink of kind %s cannot be read back", settings.Kind())
	case s.audit.File.WritesPerNode(s.Sink):
		return errors.New("each node writes to its own destination, and the log does not record which destination received each batch")
	}
	if s.reader, err = sink.ReadBack.Rows.ReadBack(ctx); err != nil {
		return err
	}
	s.traits = s.reader.Traits()
	s.built = sink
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
