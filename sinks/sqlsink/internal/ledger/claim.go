package ledger

import (
	"context"
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Claim takes ownership of the sink's target for one call of the sink's Open or Fence.
type Claim struct {
	*Lane
	tables TableKeeper
	// cached returns a transaction whose Describe saves the definition for the first batch.
	cached func(sqlmodel.Tx) sqlmodel.Tx
	// isTablePresent is true if a quick query has found the table of a new sink.
	isTablePresent bool
	// row is the lane's row as the claim has found it.
	row laneRow
	// fixed and owned become the Fixed and Owned fields of the [ClaimResult].
	fixed string
	owned *OwnedTables
}

// TableKeeper checks and changes the table of a single-table sink, within the transaction of a
// claim.
type TableKeeper interface {
	// CheckRewrites fails while one of the sink's tables is being rewritten.
	CheckRewrites(ctx context.Context, tx sqlmodel.Tx) error
	// ReadyTable fails unless the table accepts the sink's rows. stored is nil if the table is missing.
	// To create or alter a table on a server, ReadyTable commits the transaction, and afterwards
	// returns [planning.ErrUndefined].
	ReadyTable(ctx context.Context, tx sqlmodel.Tx, lane *Lane, stored *sqlmodel.Stored) error
}

// ClaimResult is what a committed claim has found.
type ClaimResult struct {
	// Fixed is the table that receives all records, or "" if a pattern names the table of each
	// record.
	Fixed string
	// Owned is nil unless the sink records an owner for each of its tables.
	Owned *OwnedTables
	// FirstMissing is the first batch that the database lacks. The ledger is pruned below PrunedBelow.
	FirstMissing, PrunedBelow uint64
	// IsNewLane is true if the database had no row for the lane.
	IsNewLane bool
}

// NewClaim returns a claim for the given identity. The claim's Lane can be used once Run has
// succeeded.
func NewClaim(st Store, id sinks.Identity, tables TableKeeper, cached func(sqlmodel.Tx) sqlmodel.Tx) *Claim {
	if id.Next.Seq == 0 {
		id.Next = record.BatchID{Lane: id.Lane, Seq: 1}
	}
	lg := &Lane{layout: st.layout, store: st, id: id, key: st.layout.Target.Table}
	lg.positions = &positionsTable{lane: lg}
	return &Claim{Lane: lg, tables: tables, cached: cached}
}

// Result returns what the claim has found. It is valid once Run has succeeded.
func (c *Claim) Result() ClaimResult {
	return ClaimResult{
		Fixed: c.fixed, Owned: c.owned,
		FirstMissing: c.row.firstMissing(), PrunedBelow: c.row.pruned, IsNewLane: c.row.isNew,
	}
}

// Run makes the sink the owner of its target and fences lower terms. It may be repeated on another
// connection after an error.
func (c *Claim) Run(ctx context.Context, conn sqlmodel.Conn) error {
	if err := c.clearDropped(ctx, conn); err != nil {
		return err
	}
	if err := c.prepare(ctx, conn); err != nil {
		return err
	}
	for defined := false; ; defined = true {
		if err := conn.Begin(ctx); err != nil {
			return err
		}
		if err := conn.Step(ctx, "claim", c.runTransaction); !errors.Is(err, planning.ErrUndefined) || defined {
			return err
		}
	}
}

// Resume takes the place of Run if an earlier claim of the same term has just succeeded. It only checks
// and updates the lane's row, because the other steps would change nothing. If that row is no longer as
// the earlier claim has left it, Resume calls Run.
func (c *Claim) Resume(ctx context.Context, conn sqlmodel.Conn, earlier *Claim) error {
	if err := conn.Begin(ctx); err != nil {
		return err
	}
	isUnchanged := false
	err := conn.Step(ctx, "claim", func(ctx context.Context, tx sqlmodel.Tx) error {
		row, err := c.readLane(ctx, tx, locked)
		if sqlmodel.IsTransient(ctx, err) {
			return err
		}
		if isUnchanged = err == nil && row.term == c.id.Term && row.firstMissing() >= earlier.row.firstMissing(); !isUnchanged {
			return tx.Exec(ctx, `ROLLBACK`)
		}
		c.fixed, c.positions.createErr = earlier.fixed, earlier.positions.createErr
		if err := c.updateLane(ctx, tx, row); err != nil {
			return err
		}
		return CommitFlushed(ctx, tx)
	})
	if err != nil || isUnchanged {
		return err
	}
	return c.Run(ctx, conn)
}

// unclaimed returns the error for a database that stores no owner, or nil if the sink may claim
// such a database.
func (c *Claim) unclaimed() error {
	return c.id.Unclaimed("the database has no record that this sink owns the table")
}

func (c *Claim) prepare(ctx context.Context, conn sqlmodel.Conn) error {
	if !c.layout.Traits.Server {
		return nil
	}
	return conn.Step(ctx, "prepare", c.prepareServer)
}

// prepareServer creates the sink's own tables. It then terminates the connections of the lane's
// earlier leaders, because a leader that is cut off from the network would keep its locks for
// hours.
func (c *Claim) prepareServer(ctx context.Context, tx sqlmodel.Tx) error {
	server := tx.(sqlmodel.ServerTx)
	_, owned, err := c.checkOwner(ctx, tx)
	if err == nil && !owned && !c.isTablePresent {
		err = c.store.RefuseNamesake(ctx, tx)
	}
	if err != nil {
		return err
	}
	if err := c.defineOwnTables(ctx, server); err != nil {
		return err
	}
	lane, err := c.readLane(ctx, tx, unlocked)
	if err != nil && !errors.Is(err, errNoRow) {
		return err
	}
	if lane.term > c.id.Term {
		return fenced(lane.term, c.id.Term)
	}
	if !owned && c.contested() {
		return nil // the other connections may belong to another sink with the same pattern
	}
	return server.Evict(ctx, "")
}

// defineOwnTables creates those of the sink's own tables that are missing, and checks the others.
func (c *Claim) defineOwnTables(ctx context.Context, tx sqlmodel.ServerTx) error {
	if checker, ok := tx.(sqlmodel.DurabilityChecker); ok {
		var names []string
		for _, own := range c.store.WithPositions(tx.OwnTables()) {
			names = append(names, own.Name)
		}
		if durable, err := checker.AreDurable(ctx, names); durable || err != nil {
			return err
		}
	}
	for _, own := range tx.OwnTables() {
		switch stored, err := tx.Describe(ctx, own.Name); {
		case err != nil:
			return err
		case stored == nil:
			if err := tx.Define(ctx, own.SQL); err != nil {
				return fmt.Errorf("creating table %s: %w", own.Name, err)
			}
		case stored.Unfit != "":
			return sinks.Permanent(fmt.Errorf("table %s cannot be used for the sink's ledger: %s", own.Name, stored.Unfit))
		}
	}
	return c.positions.define(ctx, tx)
}

// lock excludes other claims until the transaction ends. A database file has only one writer and
// needs no lock, so for a file this method creates the sink's own tables instead.
func (c *Claim) lock(ctx context.Context, tx sqlmodel.Tx) error {
	if server, ok := tx.(sqlmodel.ServerTx); ok {
		return server.Lock(ctx, "claim "+c.layout.Target.Table, false)
	}
	return tx.(sqlmodel.FileTx).MakeOwnTables(ctx)
}

// runTransaction runs the transaction of the claim. If it returns [planning.ErrUndefined], it has
// created or altered the table on a server, and must be called again in a new transaction.
func (c *Claim) runTransaction(ctx context.Context, tx sqlmodel.Tx) error {
	if err := c.lock(ctx, tx); err != nil {
		return err
	}
	is, owned, err := c.checkOwner(ctx, tx)
	if err == nil && !owned && !c.layout.Traits.Server {
		err = c.store.RefuseNamesake(ctx, tx)
	}
	if err != nil {
		return err
	}
	if !owned && c.layout.Pattern == nil {
		if err := c.refuseClaimedTable(ctx, tx); err != nil {
			return err
		}
	}
	if err := c.prepareTable(ctx, tx, owned); err != nil {
		return err
	}
	if err := c.writeOwner(ctx, tx, is, owned); err != nil {
		return err
	}
	if err := c.noteOpening(ctx, tx); err != nil {
		return err
	}
	if err := c.raiseTerm(ctx, tx); err != nil {
		return err
	}
	if c.owned, err = c.readOwnedTables(ctx, tx); err != nil {
		return err
	}
	return CommitFlushed(ctx, tx)
}

// wantedOwner returns the owner that this opening stores in forebay_sinks.
func (c *Claim) wantedOwner() sinks.Claim {
	want := sinks.Claim{Gateway: c.id.Gateway, LogID: c.id.LogID, Sink: c.id.Sink, Generation: c.id.Generation}
	if c.layout.Traits.PerNode {
		want.Node = c.id.Node
	}
	return want
}

// checkOwner returns the stored owner of the target; owned is false if there is none. It fails if
// the target belongs to someone else, has an unknown format, or should have an owner and has none.
func (c *Claim) checkOwner(ctx context.Context, tx sqlmodel.Querier) (is owner, owned bool, err error) {
	is, err = c.resolveKey(ctx, tx)
	switch {
	case errors.Is(err, errNoRow) || (c.layout.Traits.Server && sqlmodel.NoTable.Is(err)):
		return is, false, c.unclaimed()
	case err != nil:
		return is, false, err
	case is.format != format:
		return is, true, sinks.Permanent(fmt.Errorf("unsupported ledger format %d: use the version of Forebay that wrote the ledger", is.format))
	}
	stored := is.Claim
	if c.id.Was != "" && stored.Sink == c.id.Was {
		stored.Sink = c.id.Sink
	}
	otherOwner := stored.Differs(c.wantedOwner(), "set shared = true if all nodes run on this host and deliver to this same file")
	if otherOwner == "" {
		return is, true, nil
	}
	if stored.Gateway == c.id.Gateway && stored.Sink == c.id.Sink && stored.LogID != c.id.LogID {
		// Deleting the owner's row would lose or duplicate records, so this message does not
		// suggest it. The text of otherOwner recommends an adoption instead.
		return is, true, sinks.Permanent(fmt.Errorf("%w: the table is owned by %s. A second gateway needs its own node.gateway and its own %s",
			sinks.ErrForeign, otherOwner, c.layout.Traits.Elsewhere))
	}
	return is, true, sinks.Permanent(fmt.Errorf("%w: the table is owned by %s. Either %s; or, if you want to keep the existing rows and add to them, "+
		"and you are certain that nothing else delivers to the table, run this in the database: %s",
		sinks.ErrForeign, otherOwner, c.store.elsewhere(), c.store.releaseSQL(c.key)))
}

func (c *Claim) writeOwner(ctx context.Context, tx sqlmodel.Querier, is owner, owned bool) error {
	want := c.wantedOwner()
	var node any
	if want.Node != "" {
		node = want.Node
	}
	if !owned {
		return tx.Exec(ctx, `INSERT INTO `+c.store.own("sinks")+` (target, format, gateway, log_id, sink, node, generation) VALUES (?, ?, ?, ?, ?, ?, ?)`,
			c.key, int64(format), want.Gateway, want.LogID, want.Sink, node, int64(want.Generation))
	}
	set := ` SET sink = ?, node = ?, generation = ?`
	if c.layout.Traits.Server && is.Sink != want.Sink {
		set += `, renamed = 1`
	}
	return tx.Exec(ctx, `UPDATE `+c.store.own("sinks")+set+` WHERE target = ?`, want.Sink, node, int64(max(is.Generation, want.Generation)), c.key)
}

// raiseTerm checks the lane's row and stores the new term in it. After the commit, a leader with a
// lower term can no longer apply a batch.
func (c *Claim) raiseTerm(ctx context.Context, tx sqlmodel.Querier) error {
	row, err := c.readLane(ctx, tx, locked)
	if errors.Is(err, errNoRow) {
		if err := c.id.CheckHas(0); err != nil {
			return err
		}
		c.row = laneRow{isNew: true}
		return c.addLane(ctx, tx)
	}
	if err != nil {
		return err
	}
	return c.updateLane(ctx, tx, row)
}

// updateLane is raiseTerm for a row that exists, and that the transaction has locked.
func (c *Claim) updateLane(ctx context.Context, tx sqlmodel.Querier, row laneRow) (err error) {
	id, before := &c.id, row.firstMissing()
	c.row = row
	if row.term > id.Term {
		return fenced(row.term, id.Term)
	}
	if id.Forget {
		if row, err = c.forget(ctx, tx, row); err != nil {
			return err
		}
		c.row = row
	}
	if err := id.CheckNext(max(row.next, row.pruned), c.store.elsewhere()); err != nil {
		return err
	}
	if err := id.CheckHeld(row.applied, c.store.elsewhere()); err != nil {
		return err
	}
	if err := id.CheckHas(row.firstMissing()); err != nil {
		return err
	}
	row.term = id.Term
	row.next = id.Next.Seq
	if err := c.writeLane(ctx, tx, row); err != nil {
		return err
	}
	if row.firstMissing() > row.next || (before == row.next && id.Positions == "") {
		return nil // the lane's mark does not move, so its stored positions are kept
	}
	return c.positions.write(ctx, tx, row.next, id.Positions)
}

// addLane inserts the lane's row. It also replaces any positions that remain from an earlier row of
// the lane.
func (c *Claim) addLane(ctx context.Context, tx sqlmodel.Querier) error {
	err := tx.Exec(ctx, `INSERT INTO `+c.store.own("lanes")+` (term, next, target, log_id, lane, pruned_below) VALUES (?, ?, ?, ?, ?, 0)`,
		c.withLane(c.id.Term, c.id.Next.Seq)...)
	if err != nil {
		return err
	}
	return c.positions.write(ctx, tx, c.id.Next.Seq, c.id.Positions)
}
