package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/mapping"
)

// maxSpans bounds the spans of one statement. Engines parse a chain of ORs by recursion.
const maxSpans = 200

// ForgetsBatches implements [sinks.Forgetter].
func (s *Sink) ForgetsBatches() {}

// FindRepeats implements a part of [sinks.RepeatFinder]. The sink reads no data files, so any of
// them may hold a repeat.
func (s *Sink) FindRepeats(ctx context.Context, _ sinks.Redelivery) (sinks.Repeats, error) {
	v, err := s.table.loadOwned(ctx)
	switch {
	case errors.Is(err, catalog.ErrNoTable):
		return sinks.RepeatsNoTable, nil
	case err != nil:
		return "", err
	}
	manifests, err := s.table.manifests(ctx, v)
	if err != nil {
		return "", s.table.about(err)
	}
	for _, m := range manifests {
		if m.ManifestContent() == iceberg.ManifestContentData && liveFiles(m) > 0 {
			return sinks.RepeatsPossible, nil
		}
	}
	return sinks.RepeatsNone, nil
}

// Removal implements a part of [sinks.RepeatFinder].
func (s *Sink) Removal(ctx context.Context, again sinks.Redelivery) (r sinks.Removal) {
	if len(again.Spans) == 0 {
		return r
	}
	o := s.origin
	switch v, err := s.table.load(ctx); {
	case errors.Is(err, catalog.ErrNoTable):
		return sinks.Removal{Note: "The table is gone, so there is nothing to delete."}
	case err == nil && v.shape() == nil:
		return sinks.Removal{Note: "The table is new and empty, so there is nothing to delete."}
	case err == nil:
		o = o.in(v.Schema())
	}
	deletion := "DELETE FROM " + strings.ReplaceAll(quote(s.table.name), ".", "`.`")
	switch why := o.untraceable(again); {
	case why != "" && !again.Whole:
		r.Note = "No statement deletes just the rows that come again, because " + why + ". " +
			"Roll the table back to a snapshot from before those records instead, and resume with --accept-repeats."
	case why != "":
		r.Statements = []string{deletion + ";"}
		r.Note = "The statement is Spark's. It empties the table, because " + why + ". All records of this log come again. Rows from other sources do not."
	default:
		for spans := range slices.Chunk(again.Spans, maxSpans) {
			r.Statements = append(r.Statements, deletion+" WHERE\n     "+o.condition(spans)+";")
		}
		r.Note = "The statement is Spark's. The resume reads no rows, so it needs --accept-repeats unless the table is empty."
	}
	return r
}

// origin names the columns that tell where a row's record came from. A missing one is "".
type origin struct {
	topic, partition, offset string
	// bareTopic is true if the topic's column lacks the receiver's prefix.
	bareTopic bool
}

func originOf(m sinks.Mapper) (o origin) {
	switch {
	case sinks.HasFields(m):
		return origin{topic: sinks.TopicColumn, partition: "_kafka_partition", offset: sinks.OffsetColumn}
	case m == nil || len(m.Columns()) == 0:
		return origin{topic: "topic", partition: "partition", offset: "offset"}
	}
	column := func(variable string) string {
		if p, ok := m.(*mapping.Program); ok && p.ColumnOf(variable) >= 0 {
			return p.Columns()[p.ColumnOf(variable)]
		}
		return ""
	}
	return origin{topic: column("topic"), partition: column("partition"), offset: column("offset"), bareTopic: true}
}

// in leaves out the columns that a schema lacks, and offsets that would not compare as numbers.
func (o origin) in(schema *iceberg.Schema) origin {
	for _, name := range []*string{&o.topic, &o.partition, &o.offset} {
		if f, ok := schema.FindFieldByNameCaseInsensitive(*name); !ok || name == &o.offset && f.Type.Type() == "string" {
			*name = ""
		}
	}
	return o
}

// untraceable says why the rows of some records cannot be selected, or returns "".
func (o origin) untraceable(again sinks.Redelivery) string {
	if o.topic == "" || o.partition == "" || o.offset == "" {
		return "the table has no columns for topic, partition and offset"
	}
	seen := map[string]string{}
	for _, topic := range again.Topics {
		if other, twice := seen[o.stored(topic)]; twice {
			return fmt.Sprintf("no column tells topic %s from %s", other, topic)
		}
		seen[o.stored(topic)] = topic
	}
	return again.Unsure
}

// stored returns a topic as its column has it.
func (o origin) stored(topic string) string {
	if o.bareTopic {
		return (&record.Record{Topic: topic}).SourceTopic()
	}
	return topic
}

func (o origin) condition(spans []sinks.Span) string {
	terms := make([]string, len(spans))
	for i, s := range spans { // the name of a topic has no quotes
		terms[i] = fmt.Sprintf("(%s = '%s' AND %s = %d AND %s BETWEEN %d AND %d)",
			quote(o.topic), o.stored(s.Topic), quote(o.partition), s.Partition, quote(o.offset), s.First, s.Last)
	}
	return strings.Join(terms, "\n  OR ")
}

func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
