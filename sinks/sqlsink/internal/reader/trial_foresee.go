package reader

import (
	"context"

	"forebay/internal/readback"
	"forebay/sinks/sqlsink/internal/alter"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// excuseByAlteration withdraws the refusal of a record if the sink would first alter its table.
func (r *trial) excuseByAlteration(ctx context.Context, outcome *readback.Outcome) error {
	t := r.tables[outcome.Table]
	if outcome.Refused == nil || t == nil || !t.filler.IsOutgrown() {
		return nil
	}
	s := planning.NewSurvey(r.layout, t.Table)
	for i := range r.rows.List {
		s.Add(&r.rows.List[i])
	}
	for _, c := range s.Widenings(t.Table) {
		if c.Optional || planning.UsesRest(r.layout, t.Table, sqlmodel.ColumnNamed(t.Table, c.Column.Name)) {
			continue
		}
		if possible, err := r.foreseeWidening(ctx, c); !possible || err != nil {
			return err
		}
	}
	outcome.Rows = len(r.rows.List)
	outcome.Refused = nil
	return nil
}

// foreseeWidening reports whether the sink would attempt a change. It asks the server only once for
// each change.
func (r *trial) foreseeWidening(ctx context.Context, c *planning.Change) (possible bool, err error) {
	key := [2]string{c.Table.Name, c.ID()}
	if possible, known := r.possible[key]; known {
		return possible, nil
	}
	err = r.access(ctx, func(db TableReader) (err error) {
		possible, err = alter.WouldAttempt(ctx, r.layout, db, c)
		return err
	})
	if err != nil {
		return false, err
	}
	if r.possible == nil {
		r.possible = map[[2]string]bool{}
	}
	r.possible[key] = possible
	return possible, nil
}
