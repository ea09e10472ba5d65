package sqlsink

import (
	"context"
	"errors"
	"fmt"

	"forebay/sinks"
)

// Owner reads the owner of the sink's target. generation is the SQL for that column. The error is
// [sinks.ErrAbsent] if the database stores no owner, or if the sink's one table is gone.
func (st store) Owner(ctx context.Context, tx Querier, generation string) (sinks.Claim, error) {
	o, err := st.readOwner(ctx, tx, generation)
	if errors.Is(err, errNoRow) || NoTable.Is(err) {
		err = fmt.Errorf("%w: the database has no owner recorded for the table", sinks.ErrAbsent)
	}
	if err != nil || st.layout.Pattern != nil {
		return o.Claim, err
	}
	if awaited, err := st.Notes().IsAwaited(ctx, tx); awaited || transient(ctx, err) {
		return o.Claim, err
	}
	// Any other error passes, because the user may lack the right to read the table.
	switch _, err := tx.Query(ctx, `SELECT 1 FROM `+st.layout.Dialect.Qualify(st.layout.Target.Table)+` LIMIT 0`); {
	case NoTable.Is(err):
		return sinks.Claim{}, fmt.Errorf("%w: the table no longer exists", sinks.ErrAbsent)
	case transient(ctx, err):
		return sinks.Claim{}, err
	}
	return o.Claim, nil
}

// OwnerNames lists the sinks of this gateway that own the sink's table or share its pattern.
func (st store) OwnerNames(ctx context.Context, tx Querier) (names []string, err error) {
	shares, _, err := st.readShares(ctx, tx, st.configuredGateway())
	if NoTable.Is(err) {
		return nil, nil
	}
	for _, share := range shares {
		names = append(names, share.sink)
	}
	return names, err
}

// CheckOwned returns [sinks.ErrAbsent] if the database stores no owner for the sink's target. Unlike
// Owner, it succeeds if the table was dropped, and so distinguishes that from a missing database.
func (st store) CheckOwned(ctx context.Context, tx Querier) error {
	_, err := st.readOwner(ctx, tx, "0")
	if errors.Is(err, errNoRow) || NoTable.Is(err) {
		return sinks.ErrAbsent
	}
	return err
}

// LanesTable returns the identifier of forebay_lanes, which all sinks of one schema share.
func (st store) LanesTable() string { return st.own("lanes") }
