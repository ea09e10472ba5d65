package ledger

import (
	"context"
	"slices"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// OthersTables returns the table settings of the other sinks in the database, and the tables that
// they have claimed. gateway may be "" if it is unknown.
func (st Store) OthersTables(ctx context.Context, tx sqlmodel.Querier, gateway, sink string) (targets, claimed []string, err error) {
	shares, err := st.readAllShares(ctx, tx)
	if err != nil {
		return nil, nil, err
	}
	others := slices.DeleteFunc(shares, func(s share) bool {
		isNamesake := s.sink == sink && (gateway == "" || s.gateway == gateway)
		return st.hasPatternOf(s) && (isNamesake || st.layout.Target.TopicPattern() == "")
	})
	for _, s := range others {
		targets = append(targets, s.pattern())
	}
	notes, err := st.Notes().readTableNotes(ctx, tx, "")
	for _, note := range notes {
		if slices.ContainsFunc(others, note.belongsTo) {
			claimed = append(claimed, note.Table)
		}
	}
	return targets, claimed, err
}

// HasAnyBatch reports whether any lane of the sink has applied a batch.
func (lg *Lane) HasAnyBatch(ctx context.Context, tx sqlmodel.Querier) (bool, error) {
	rows, err := tx.Query(ctx, `SELECT 1 FROM `+lg.store.LanesTable()+` WHERE target = ? AND had > 0 LIMIT 1`, lg.key)
	return len(rows) > 0, err
}
