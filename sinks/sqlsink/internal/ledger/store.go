package ledger

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Owner reads the owner of the sink's target. generation is the SQL expression that selects the
// owner's generation. The error is [sinks.ErrAbsent] if the database stores no owner, or if the
// sink has a single table and that table no longer exists.
func (st Store) Owner(ctx context.Context, tx sqlmodel.Querier, generation string) (sinks.Claim, error) {
	o, err := st.readOwner(ctx, tx, generation)
	if errors.Is(err, errNoRow) || sqlmodel.NoTable.Is(err) {
		err = fmt.Errorf("%w: the database has no owner recorded for the table", sinks.ErrAbsent)
	}
	if err != nil || st.layout.Pattern != nil {
		return o.Claim, err
	}
	if awaited, err := st.Notes().IsAwaited(ctx, tx); awaited || sqlmodel.IsTransient(ctx, err) {
		return o.Claim, err
	}
	// Other errors are ignored, because the database user may lack the privilege to read the table.
	switch _, err := tx.Query(ctx, `SELECT 1 FROM `+st.layout.Dialect.Qualify(st.layout.Target.Table)+` LIMIT 0`); {
	case sqlmodel.NoTable.Is(err):
		return sinks.Claim{}, fmt.Errorf("%w: the table no longer exists", sinks.ErrAbsent)
	case sqlmodel.IsTransient(ctx, err):
		return sinks.Claim{}, err
	}
	return o.Claim, nil
}

// OwnerNames lists the sinks of this gateway that own the sink's table or share its pattern.
func (st Store) OwnerNames(ctx context.Context, tx sqlmodel.Querier) (names []string, err error) {
	shares, _, err := st.readShares(ctx, tx, st.configuredGateway())
	if sqlmodel.NoTable.Is(err) {
		return nil, nil
	}
	for _, share := range shares {
		names = append(names, share.sink)
	}
	return names, err
}

// CheckOwned returns [sinks.ErrAbsent] if the database stores no owner for the sink's target. Unlike
// Owner, it succeeds if the table was dropped, and so distinguishes that from a missing database.
func (st Store) CheckOwned(ctx context.Context, tx sqlmodel.Querier) error {
	_, err := st.readOwner(ctx, tx, "0")
	if errors.Is(err, errNoRow) || sqlmodel.NoTable.Is(err) {
		return sinks.ErrAbsent
	}
	return err
}

// LanesTable returns the identifier of forebay_lanes, which all sinks of one schema share.
func (st Store) LanesTable() string { return st.own("lanes") }

// ownForOperator is like [Store.own], but for a statement that an operator will run by hand.
func (st Store) ownForOperator(name string) string {
	if st.layout.Traits.Server {
		return st.own(name)
	}
	return "forebay_" + name
}

// releaseSQL returns the statement with which an operator removes the owner of a key.
func (st Store) releaseSQL(key string) string {
	return fmt.Sprintf("DELETE FROM %s WHERE target = '%s'", st.ownForOperator("sinks"), strings.ReplaceAll(key, "'", "''"))
}

// format is the version of the sink's own tables.
const format = 1

// errNoRow means that a query of the sink's own tables found nothing.
var errNoRow = errors.New("no matching row")

// Store reads the sink's own tables. It can be used while the sink is closed.
type Store struct{ layout *sqlmodel.Layout }

// NewStore returns the store of a sink.
func NewStore(l *sqlmodel.Layout) Store { return Store{l} }

// own returns the identifier of the table forebay_<name>.
func (st Store) own(name string) string { return st.layout.Dialect.Qualify("forebay_" + name) }

// numbers parses the first values of a row as integers, one for each element of into.
func numbers(texts []string, into ...*uint64) error {
	for i, to := range into {
		n, err := strconv.ParseInt(texts[i], 10, 64)
		if err != nil {
			return fmt.Errorf("one of the sink's forebay_ tables contains %q where a number is expected: restore that table from a backup", texts[i])
		}
		*to = uint64(n)
	}
	return nil
}

// owner is a row of forebay_sinks.
type owner struct {
	format uint64
	sinks.Claim
}

// readOwner reads the owner of the target. generation is the SQL expression that selects the
// owner's generation.
func (st Store) readOwner(ctx context.Context, tx sqlmodel.Querier, generation string) (owner, error) {
	key, err := st.findKey(ctx, tx, &sinks.Identity{})
	if err != nil {
		return owner{}, err
	}
	return st.ownerOf(ctx, tx, key, generation)
}

func (st Store) ownerOf(ctx context.Context, tx sqlmodel.Querier, key, generation string) (o owner, err error) {
	renamed := "1" // a database file has no such column
	if st.layout.Traits.Server {
		renamed = "renamed"
	}
	rows, err := tx.Query(ctx, `SELECT format, `+generation+`, gateway, log_id, sink, node, `+renamed+` FROM `+st.own("sinks")+` WHERE target = ?`, key)
	if err != nil {
		return o, err
	}
	if len(rows) == 0 {
		return o, errNoRow
	}
	row := rows[0]
	o.Gateway = row[2]
	o.LogID = row[3]
	o.Sink = row[4]
	o.Node = row[5]
	o.NeverRenamed = row[6] == "0"
	err = numbers(row, &o.format, &o.Generation)
	return o, err
}

// elsewhere returns the advice on how to point the sink at a different destination.
func (st Store) elsewhere() string { return sinks.Elsewhere(st.layout.Traits.Elsewhere) }

// CommitFlushed commits the transaction, and ensures that all earlier commits are durable too.
func CommitFlushed(ctx context.Context, tx sqlmodel.Tx) error {
	if err := tx.Commit(ctx); err != nil {
		return err
	}
	if file, ok := tx.(sqlmodel.FileTx); ok {
		return file.Flush(ctx)
	}
	return nil
}

// QueryNumber runs a query whose result is a single integer.
func QueryNumber(ctx context.Context, tx sqlmodel.Querier, query string, args ...any) (int64, error) {
	rows, err := tx.Query(ctx, query, args...)
	if err != nil {
		return 0, err
	}
	var n uint64
	err = numbers(rows[0], &n)
	return int64(n), err
}

// RefuseNamesake fails if the sink's table is missing but a table with a similar name exists. This
// prevents a new sink from creating a second table beside the one that the operator meant.
func (st Store) RefuseNamesake(ctx context.Context, tx sqlmodel.Definer) error {
	finder, ok := tx.(sqlmodel.NamesakeFinder)
	if !ok {
		return nil
	}
	meant, why, err := finder.Namesake(ctx, st.layout.Target.Table)
	if meant == "" {
		return err
	}
	return sinks.Permanent(fmt.Errorf("table %s does not exist: did you mean table = %q? %s. If you want both tables, create the missing one manually",
		st.layout.Dialect.Qualify(st.layout.Target.Table), meant, why))
}
