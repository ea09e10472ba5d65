package iceberg

import (
	"context"
	"errors"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
	"forebay/sinks/internal/deletion"
	"forebay/sinks/internal/kind/iceberg/catalog"
)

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
	var schema *iceberg.Schema
	switch v, err := s.table.load(ctx); {
	case errors.Is(err, catalog.ErrNoTable):
		return sinks.Removal{Note: "The table is gone, so there is nothing to delete."}
	case err == nil && v.shape() == nil:
		return sinks.Removal{Note: "The table is new and empty, so there is nothing to delete."}
	case err == nil:
		schema = v.Schema()
	}
	table := deletion.Table{
		Identifier: strings.ReplaceAll(quote(s.table.name), ".", "`.`"),
		Origin:     deletion.OriginOf(s.mapping, func(name string) deletion.Column { return findColumn(schema, name) }),
		Instead:    "Roll the table back to a snapshot from before those records instead, and resume with --accept-repeats.",
	}
	r = table.Removal(again)
	if len(r.Statements) > 0 {
		r.Note = strings.TrimSpace("The statement is Spark's. The resume reads no rows, so it needs --accept-repeats unless the table is empty. " + r.Note)
	}
	return r
}

// findColumn takes every column for present if the schema is nil, because it could not be read.
func findColumn(schema *iceberg.Schema, name string) deletion.Column {
	if name == sinks.PartitionColumn {
		name = "_kafka_partition"
	}
	if schema == nil {
		return deletion.Column{Identifier: quote(name)}
	}
	f, ok := schema.FindFieldByNameCaseInsensitive(name)
	if !ok {
		return deletion.Column{}
	}
	return deletion.Column{Identifier: quote(name), IsText: f.Type.Type() == "string"}
}

func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
