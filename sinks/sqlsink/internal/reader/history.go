package reader

import (
	"context"
	"fmt"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/ledger"
)

// HasOlderRows implements [readback.Abilities.HasOlderRows]. It looks for rows without an offset,
// because such rows come from another writer.
func (r *rowReader) HasOlderRows(ctx context.Context) (found bool, err error) {
	for name, t := range r.tables {
		if found || err != nil {
			break
		}
		if t.Stored == nil || t.Name != name {
			continue
		}
		query := "SELECT 1 FROM " + r.layout.Dialect.Qualify(t.Name) + " WHERE " + r.layout.Dialect.Quote(t.Columns[t.at.Offset].Name) + " IS NULL LIMIT 1"
		err = r.access(ctx, func(db TableReader) error {
			return db.Stream(ctx, query, func([]typed.Value) error {
				found = true
				return nil
			})
		})
	}
	return found, err
}

// HasOlderRows implements [readback.Abilities.HasOlderRows]. It relies on the note that the sink
// stored in the ledger if it found rows when it claimed the table.
func (r *keyReader) HasOlderRows(ctx context.Context) (bool, error) {
	return r.store.HasFoundRows(ctx, r.streamLedger)
}

// DroppedTables implements [readback.Abilities.DroppedTables]. It covers only the tables of a
// pattern, because a single-table sink detects by itself that its table was dropped.
func (r *tableSet) DroppedTables(ctx context.Context) (dropped []string, err error) {
	claimed, err := r.store.ClaimedTables(ctx, r.streamLedger)
	for _, name := range claimed {
		if err != nil {
			break
		}
		err = r.access(ctx, func(db TableReader) error {
			stored, err := db.Describe(ctx, name)
			if stored == nil && err == nil {
				dropped = append(dropped, name)
			}
			return err
		})
	}
	return dropped, err
}

// streamLedger runs a query on the sink's internal tables, if those exist.
func (r *tableSet) streamLedger(ctx context.Context, query string, each func([]typed.Value) error) error {
	err := r.access(ctx, func(db TableReader) error {
		if stored, err := db.Describe(ctx, ledger.TableName); stored == nil {
			return err
		}
		return db.Stream(ctx, query, each)
	})
	if err != nil {
		return fmt.Errorf("reading forebay_ledger in %s: %w", r.layout.Traits.Where, err)
	}
	return nil
}
