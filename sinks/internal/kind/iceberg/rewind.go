package iceberg

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/deletion"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/internal/mapped"
)

// ForgetsBatches implements [sinks.Forgetter].
func (s *Sink) ForgetsBatches() {}

// Mode reports how a record changes the table, for planning a rewind.
func (s *Sink) Mode() readback.Mode {
	if s.settings.Upserts() {
		return readback.Replaces
	}
	return readback.Appends
}

// Deleter returns nil, because the sink can delete rows only by key.
func (s *Sink) Deleter() sinks.RowDeleter { return nil }

// Keeps describes the stored values that a rewind does not correct. It returns "" if there are
// none.
func (s *Sink) Keeps() string {
	if s.settings.Absent == datafile.Keep {
		return deletion.KeepsAbsent
	}
	return ""
}

// FindRepeats implements a part of [sinks.RepeatFinder]. It does not read data files, so it assumes
// that any of them may contain a redelivered record.
func (s *Sink) FindRepeats(ctx context.Context, _ sinks.Redelivery) (sinks.Repeats, error) {
	v, err := s.table.loadOwned(ctx)
	switch {
	case errors.Is(err, catalog.ErrNoTable):
		return sinks.RepeatsNoTable, nil
	case err != nil:
		return "", err
	}
	manifests, err := s.table.files.Manifests(ctx, v)
	if err != nil {
		return "", s.table.wrap(err)
	}
	hasRows := slices.ContainsFunc(manifests, func(m iceberg.ManifestFile) bool {
		return m.ManifestContent() == iceberg.ManifestContentData && tablefile.CountLive(m) > 0
	})
	switch {
	case !hasRows:
		return sinks.RepeatsNone, nil
	case s.settings.Upserts():
		return sinks.RepeatsReplace, nil
	}
	return sinks.RepeatsPossible, nil
}

// Removal implements a part of [sinks.RepeatFinder].
func (s *Sink) Removal(ctx context.Context, again sinks.Redelivery) (r sinks.Removal) {
	if len(again.Spans) == 0 {
		return r
	}
	v, err := s.table.load(ctx)
	switch {
	case errors.Is(err, catalog.ErrNoTable):
		return sinks.Removal{Note: "The table no longer exists, so there is nothing to delete."}
	case err == nil && v.Shape() == nil:
		return sinks.Removal{Note: "The table is new and empty, so there is nothing to delete."}
	case s.settings.Upserts():
		return sinks.Removal{Note: strings.TrimSpace(deletion.ReplacedByKey + " " + s.Keeps())}
	}
	r = s.table.deletionIn(v, s.mapping).Removal(again)
	if len(r.Statements) > 0 {
		r.Note = strings.TrimSpace("The statement is written for Spark SQL. " +
			"Resuming the sink does not check the table's rows, so it requires --accept-repeats unless the table is empty. " + r.Note)
	}
	return r
}

// deletionIn describes the table for a DELETE statement. v is nil if the table could not be loaded.
func (t *table) deletionIn(v *state.View, m mapped.Mapping) deletion.Table {
	var schema *iceberg.Schema
	if v != nil {
		schema = v.Schema()
	}
	return deletion.Table{
		Identifier: t.identifier(),
		Origin:     deletion.OriginOf(m, func(name string) deletion.Column { return findColumn(schema, name) }),
		Instead:    "Instead, roll the table back to a snapshot from before those records, and resume the sink with --accept-repeats.",
	}
}

// findColumn looks up a column. If schema is nil because the table could not be loaded, it assumes
// that the column exists.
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
