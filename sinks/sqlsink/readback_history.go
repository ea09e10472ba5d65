package sqlsink

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
)

// HasOlderRows implements [readback.Abilities.HasOlderRows]. Another writer's rows have no offsets.
func (r *rowReader) HasOlderRows(ctx context.Context) (found bool, err error) {
	for name, t := range r.tables {
		if t.Stored == nil || t.Name != name || found || err != nil {
			continue
		}
		query := "SELECT 1 FROM " + r.layout.Dialect.Qualify(t.Name) + " WHERE " + r.layout.Dialect.Quote(t.Columns[t.at.Offset].Name) + " IS NULL LIMIT 1"
		err = r.access(ctx, func(db TableReader) error {
			return db.Stream(ctx, query, func([]Value) error {
				found = true
				return nil
			})
		})
	}
	return found, err
}

// HasOlderRows implements [readback.Abilities.HasOlderRows]. It goes by the notes of the sink's claim.
func (r *keyReader) HasOlderRows(ctx context.Context) (found bool, err error) {
	query := fmt.Sprintf(`SELECT s.target, s.gateway, s.sink FROM %s s JOIN %s l ON l.target = s.target AND l.log_id = '' AND l.lane IN (%d, %d) AND l.seq = %d`,
		r.store.own("sinks"), r.store.own("ledger"), laneFilled, laneTakenOver, seqFound)
	err = r.streamLedger(ctx, query, func(values []Value) error {
		found = found || r.store.isOwnShare(shareOf(values))
		return nil
	})
	return found, err
}

// DroppedTables implements [readback.Abilities.DroppedTables]. A sink with a single table notices its
// loss by itself.
func (r *tableSet) DroppedTables(ctx context.Context) (dropped []string, err error) {
	var claimed []string
	err = r.eachTableNote(ctx, func(note tableNote, owner share) {
		if r.store.isOwnShare(owner) {
			claimed = append(claimed, note.Table)
		}
	})
	slices.Sort(claimed)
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

// shareOf reads the target, the gateway and the sink from the start of a row.
func shareOf(values []Value) share {
	return share{key: string(values[0].Bytes), gateway: string(values[1].Bytes), sink: string(values[2].Bytes)}
}

// isOwnShare reports whether a share is that of this sink, which need not be open.
func (st store) isOwnShare(s share) bool {
	n := st.layout.Neighbours
	return st.hasPatternOf(s) && (n == nil || ((n.Gateway == "" || n.Gateway == s.gateway) && n.Self == s.sink))
}

// streamLedger runs a query on the sink's internal tables, if those exist.
func (r *tableSet) streamLedger(ctx context.Context, query string, each func([]Value) error) error {
	err := r.access(ctx, func(db TableReader) error {
		if ledger, err := db.Describe(ctx, "forebay_ledger"); ledger == nil {
			return err
		}
		return db.Stream(ctx, query, each)
	})
	if err != nil {
		return fmt.Errorf("reading forebay_ledger in %s: %w", r.layout.Traits.Where, err)
	}
	return nil
}

// eachTableNote passes on the claimed tables whose owners still exist, if the sink has a pattern.
func (r *tableSet) eachTableNote(ctx context.Context, each func(tableNote, share)) error {
	if r.layout.Pattern == nil {
		return nil
	}
	query := `SELECT s.target, s.gateway, s.sink, l.sink FROM ` + r.store.own("ledger") + ` l JOIN ` + r.store.own("sinks") + ` s ON s.gateway = l.gateway
		WHERE l.target = '` + targetTables + `'`
	return r.streamLedger(ctx, query, func(values []Value) error {
		owner := shareOf(values)
		note := tableNote{gateway: owner.gateway}
		if err := json.Unmarshal(values[3].Bytes, &note); err != nil {
			return errDamagedNote(targetTables, err)
		}
		if note.belongsTo(owner) {
			each(note, owner)
		}
		return nil
	})
}
