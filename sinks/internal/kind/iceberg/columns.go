package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
)

// shape describes the table for its data files. It is nil while the table has no columns.
func (v *view) shape() *datafile.Table {
	if v.LastColumnID == 0 {
		return nil
	}
	return &datafile.Table{UUID: v.UUID, Schema: v.Schema(), Schemas: v.Schemas, Spec: *v.Spec(), LastColumnID: v.LastColumnID, Properties: v.Properties}
}

// create makes the table, unless another lane is first. want is nil if only records can tell the
// columns. The table then has none, and holds the marks meanwhile.
func (t *table) create(ctx context.Context, want *datafile.Table, settings *Settings) (*view, error) {
	if want == nil {
		want = &datafile.Table{Schema: iceberg.NewSchema(0), Spec: iceberg.NewPartitionSpec()}
	}
	// Each commit writes a metadata file, and by default nothing ever deletes one.
	properties := map[string]string{deletesMetadataKey: "true"}
	maps.Copy(properties, settings.Properties)
	m, err := t.catalog.CreateTable(ctx, catalog.NewTable{Schema: want.Schema, Spec: want.Spec, Location: settings.Location, Properties: properties})
	if err == nil {
		t.logger.InfoContext(ctx, "created the table", "table", t.name, "location", m.Location)
		return t.readWhole(m)
	}
	// Not every catalog answers the loser of a race with ErrExists.
	if v, again := t.load(ctx); again == nil {
		return v, nil
	}
	return nil, err
}

// reshape commits a plan, and returns the table. After a conflict the table may still need a plan.
func (t *table) reshape(ctx context.Context, v *view, want *datafile.Table) (*view, error) {
	newest := slices.MaxFunc(v.Schemas, func(a, b *iceberg.Schema) int { return a.ID - b.ID })
	schema := iceberg.NewSchemaWithIdentifiers(newest.ID+1, want.Schema.IdentifierFieldIDs, want.Schema.Fields()...)
	updates := catalog.SetSchema(schema, want.LastColumnID)
	if v.shape() == nil && want.Spec.NumFields() > 0 {
		updates = append(updates, catalog.SetSpec(want.Spec)...)
	}
	m, err := t.catalog.Commit(ctx, []catalog.Requirement{v.SameTable(), v.SameSchema(), v.SameLastColumn(), v.SameSpec()}, updates)
	switch {
	case errors.Is(err, catalog.ErrConflict):
		return t.load(ctx)
	case errors.Is(err, catalog.ErrRefused) && v.shape() != nil:
		return nil, fmt.Errorf("changing the table's columns: %w. To leave the columns unchanged, set addColumns = false", err)
	case err != nil:
		return nil, fmt.Errorf("changing the table's columns: %w", err)
	}
	t.logger.InfoContext(ctx, "changed the table's columns", "table", t.name, "columns", want.Schema.NumFields())
	return t.readWhole(m)
}

// errReshaped ends an attempt whose data files no longer fit the table.
var errReshaped = errors.New("the table's columns or partitions changed during the delivery, so the batch will be written again")

// takesFilesOf tells whether data files that were written for an earlier view are right for v.
// Files name columns by id. So they outlive a renamed, a widened and a new optional column.
func (v *view) takesFilesOf(earlier *view) bool {
	if v.SpecByID(earlier.DefaultSpecID) == nil {
		return false
	}
	return v.CurrentSchemaID == earlier.CurrentSchemaID || covers(v.Schema().Fields(), earlier.Schema().Fields())
}

func covers(fields, written []iceberg.NestedField) bool {
	kept := 0
	for _, is := range fields {
		i := slices.IndexFunc(written, func(f iceberg.NestedField) bool { return f.ID == is.ID })
		if is.Required && (i < 0 || !written[i].Required) {
			return false
		}
		if i >= 0 && covers(members(is), members(written[i])) {
			kept++
		}
	}
	return kept == len(written)
}

func members(f iceberg.NestedField) []iceberg.NestedField {
	if nested, ok := f.Type.(iceberg.NestedType); ok {
		return nested.Fields()
	}
	return nil
}
