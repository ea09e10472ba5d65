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
	"forebay/sinks/internal/kind/iceberg/state"
)

// create creates the table, or loads it if another lane has created it first. want is nil if the
// columns can be determined only from records. The table is then created without columns, and
// stores only marks until the first rows arrive.
func (t *table) create(ctx context.Context, want *datafile.Table, settings *Settings) (*state.View, error) {
	if want == nil {
		want = &datafile.Table{Schema: iceberg.NewSchema(0), Spec: iceberg.NewPartitionSpec()}
	}
	// Each commit writes a metadata file, and by default these files are never deleted.
	properties := map[string]string{deletesMetadataKey: "true"}
	maps.Copy(properties, settings.Properties)
	m, err := t.catalog.CreateTable(ctx, catalog.NewTable{
		Schema:     want.Schema,
		Spec:       want.Spec,
		Location:   settings.Location,
		Properties: properties,
	})
	if err == nil {
		t.logger.InfoContext(ctx, "created the table", "table", t.name, "location", m.Location)
		return t.viewOfAll(m)
	}
	// Not every catalog returns ErrExists to the loser of a race, so check after any error.
	if v, again := t.load(ctx); again == nil {
		return v, nil
	}
	return nil, err
}

// reshape commits the columns of a plan, and returns the updated table. After a conflict it returns
// the table as the other writer left it, so the caller may have to plan again.
func (t *table) reshape(ctx context.Context, v *state.View, want *datafile.Table) (*state.View, error) {
	newest := slices.MaxFunc(v.Schemas, func(a, b *iceberg.Schema) int { return a.ID - b.ID })
	schema := iceberg.NewSchemaWithIdentifiers(newest.ID+1, want.Schema.IdentifierFieldIDs, want.Schema.Fields()...)
	updates := catalog.SetSchema(schema, want.LastColumnID)
	if v.Shape() == nil && want.Spec.NumFields() > 0 {
		updates = append(updates, catalog.SetSpec(want.Spec)...)
	}
	requirements := []catalog.Requirement{v.SameTable(), v.SameSchema(), v.SameLastColumn(), v.SameSpec()}
	m, err := t.catalog.Commit(ctx, requirements, updates)
	switch {
	case errors.Is(err, catalog.ErrConflict):
		return t.load(ctx)
	case errors.Is(err, catalog.ErrRefused) && v.Shape() != nil:
		return nil, fmt.Errorf("changing the table's columns: %w. To leave the columns unchanged, set addColumns = false", err)
	case err != nil:
		return nil, fmt.Errorf("changing the table's columns: %w", err)
	}
	t.logger.InfoContext(ctx, "changed the table's columns", "table", t.name, "columns", want.Schema.NumFields())
	return t.viewOfAll(m)
}

// errReshaped aborts an attempt whose data files are no longer valid for the table.
var errReshaped = errors.New("the table's columns or partitions changed during the delivery, so the batch will be written again")
