package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/planning"
)

// Open claims the target for the lane and fences lower terms, in one transaction.
func (s *Sink) Open(ctx context.Context, id sinks.Identity) error {
	if s.ledger != nil {
		return errors.New("the sink is already open")
	}
	c := s.newClaim(id)
	id = c.id
	n, err := s.startClaim(ctx, func(n *session) error {
		if err := c.run(ctx, n.conn); err != nil {
			return err
		}
		return n.conn.Step(ctx, "", func(ctx context.Context, tx Tx) error {
			if err := s.importNotices(ctx, tx); err != nil {
				return err
			}
			return s.reviewNotices(ctx, tx, max(id.Next.Seq, c.row.firstMissing()))
		})
	})
	if err != nil {
		s.ledger = nil
		return fmt.Errorf("opening %s, table %q: %w", s.layout.Traits.Where, s.layout.Target.Table, s.layout.Explain(err))
	}
	s.release(n)
	s.fixed, s.owned = c.fixed, c.owned
	s.obstacles.forget()
	s.progress = progress{next: id.Next.Seq, oldest: c.row.pruned, firstNew: id.Next.Seq}
	adopted := id.Positions != "" && !id.New && !id.Claimed // other lanes have its earlier records
	if c.row.isNew && id.Next.Seq > 1 && !adopted {
		s.layout.Logger.Warn("sink is starting in a database that contains none of its earlier batches",
			"table", s.layout.Target.Table, "next", id.Next.String())
	}
	return nil
}

// claim is the work of one Open or Fence.
type claim struct {
	*ledger
	positions *positionsTable
	// row is the lane's row as the claim has found it.
	row laneRow
	// fixed becomes Sink.fixed.
	fixed string
	// owned becomes Sink.owned.
	owned *ownedTables
	sink  *Sink
}

// newClaim gives the sink the ledger of an identity.
func (s *Sink) newClaim(id sinks.Identity) *claim {
	if id.Next.Seq == 0 {
		id.Next = record.BatchID{Lane: id.Lane, Seq: 1}
	}
	s.ledger, s.abandoned = &ledger{s.store, id, s.layout.Target.Table}, nil
	s.positions = &positionsTable{ledger: s.ledger}
	return &claim{ledger: s.ledger, positions: s.positions, sink: s}
}

func (c *claim) run(ctx context.Context, conn Conn) error {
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
		if err := conn.Step(ctx, "claim", c.make); !errors.Is(err, planning.ErrUndefined) || defined {
			return err
		}
	}
}

// unclaimed returns nil if the sink may claim a database that stores no owner.
func (c *claim) unclaimed() error {
	return c.id.Unclaimed("the database has no record that this sink owns the table")
}

func (c *claim) prepare(ctx context.Context, conn Conn) error {
	if !c.layout.Traits.Server {
		return nil
	}
	return conn.Step(ctx, "prepare", c.prepareServer)
}

// prepareServer makes the sink's own tables. It then ends the connections of the lane's earlier
// leaders, because a leader that is cut off keeps its locks for hours.
func (c *claim) prepareServer(ctx context.Context, tx Tx) error {
	server := tx.(ServerTx)
	_, owned, err := c.checkOwner(ctx, tx)
	if err == nil && !owned {
		err = refuseNamesake(ctx, c.layout, tx)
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
		return nil // the other connections may be the neighbour's
	}
	return server.Evict(ctx, "")
}

// defineOwnTables creates those of the sink's own tables that are missing, and checks the others.
func (c *claim) defineOwnTables(ctx context.Context, tx ServerTx) error {
	if checker, ok := tx.(DurabilityChecker); ok {
		var names []string
		for _, own := range c.withPositions(tx.OwnTables()) {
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

// lock keeps other claims out until the transaction ends. A file has only one writer anyway, and
// gets the sink's own tables here.
func (c *claim) lock(ctx context.Context, tx Tx) error {
	if server, ok := tx.(ServerTx); ok {
		return server.Lock(ctx, "claim "+c.layout.Target.Table, false)
	}
	return tx.(FileTx).MakeOwnTables(ctx)
}

// make runs the transaction of the claim. If it returns ErrUndefined, it has created or altered
// the table on a server, and must be called again.
func (c *claim) make(ctx context.Context, tx Tx) error {
	if err := c.lock(ctx, tx); err != nil {
		return err
	}
	is, owned, err := c.checkOwner(ctx, tx)
	if err == nil && !owned && !c.layout.Traits.Server {
		err = refuseNamesake(ctx, c.layout, tx)
	}
	if err != nil {
		return err
	}
	if !owned && c.layout.Pattern == nil {
		if err := c.refuseClaimedTable(ctx, tx); err != nil {
			return err
		}
	}
	if err := c.table(ctx, tx, owned); err != nil {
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
	return commitFlushed(ctx, tx)
}

// want is the owner that this opening stores.
func (c *claim) want() sinks.Claim {
	want := sinks.Claim{Gateway: c.id.Gateway, LogID: c.id.LogID, Sink: c.id.Sink, Generation: c.id.Generation}
	if c.layout.Traits.PerNode {
		want.Node = c.id.Node
	}
	return want
}

// checkOwner refuses a target that has another owner or an unknown format, or that should have an
// owner and has none.
func (c *claim) checkOwner(ctx context.Context, tx Querier) (is owner, owned bool, err error) {
	is, err = c.takeKey(ctx, tx)
	switch {
	case errors.Is(err, errNoRow) || (c.layout.Traits.Server && NoTable.Is(err)):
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
	of := stored.Differs(c.want(), "set shared = true if all nodes run on this host and deliver to this same file")
	if of == "" {
		return is, true, nil
	}
	if stored.Gateway == c.id.Gateway && stored.Sink == c.id.Sink && stored.LogID != c.id.LogID {
		// Deleting the owner would lose or repeat records. The text advises an adoption.
		return is, true, sinks.Permanent(fmt.Errorf("%w: the table is owned by %s. A second gateway needs its own node.gateway and its own %s",
			sinks.ErrForeign, of, c.layout.Traits.Elsewhere))
	}
	return is, true, sinks.Permanent(fmt.Errorf("%w: the table is owned by %s. Either %s; or, if you want to keep the existing rows and add to them, "+
		"and you are certain that nothing else delivers to the table, run this in the database: %s",
		sinks.ErrForeign, of, c.elsewhere(), c.releaseSQL(c.key)))
}

// ownForOperator is [store.own] for a statement that an operator runs.
func (st store) ownForOperator(name string) string {
	if st.layout.Traits.Server {
		return st.own(name)
	}
	return "forebay_" + name
}

// releaseSQL returns the statement with which an operator removes the owner of a key.
func (st store) releaseSQL(key string) string {
	return fmt.Sprintf("DELETE FROM %s WHERE target = '%s'", st.ownForOperator("sinks"), strings.ReplaceAll(key, "'", "''"))
}

func (c *claim) writeOwner(ctx context.Context, tx Querier, is owner, owned bool) error {
	want := c.want()
	var node any
	if want.Node != "" {
		node = want.Node
	}
	if !owned {
		return tx.Exec(ctx, `INSERT INTO `+c.own("sinks")+` (target, format, gateway, log_id, sink, node, generation) VALUES (?, ?, ?, ?, ?, ?, ?)`,
			c.key, int64(format), want.Gateway, want.LogID, want.Sink, node, int64(want.Generation))
	}
	set := ` SET sink = ?, node = ?, generation = ?`
	if c.layout.Traits.Server && is.Sink != want.Sink {
		set += `, renamed = 1`
	}
	return tx.Exec(ctx, `UPDATE `+c.own("sinks")+set+` WHERE target = ?`, want.Sink, node, int64(max(is.Generation, want.Generation)), c.key)
}

// raiseTerm checks the lane's row and stores the term. After the commit, a lower term applies
// nothing.
func (c *claim) raiseTerm(ctx context.Context, tx Querier) (err error) {
	id := &c.id
	c.row, err = c.readLane(ctx, tx, locked)
	if errors.Is(err, errNoRow) {
		if err := id.CheckHas(0); err != nil {
			return err
		}
		c.row = laneRow{isNew: true}
		return c.addLane(ctx, tx)
	}
	if err != nil {
		return err
	}
	row, before := c.row, c.row.firstMissing()
	if row.term > id.Term {
		return fenced(row.term, id.Term)
	}
	if id.Forget {
		if row, err = c.forget(ctx, tx, row); err != nil {
			return err
		}
		c.row = row
	}
	if err := id.CheckNext(max(row.next, row.pruned), c.elsewhere()); err != nil {
		return err
	}
	if err := id.CheckHeld(row.applied, c.elsewhere()); err != nil {
		return err
	}
	if err := id.CheckHas(row.firstMissing()); err != nil {
		return err
	}
	row.term, row.next = id.Term, id.Next.Seq
	if err := c.writeLane(ctx, tx, row); err != nil {
		return err
	}
	if row.firstMissing() > row.next || (before == row.next && id.Positions == "") {
		return nil // the mark stays, and so does its text
	}
	return c.positions.store(ctx, tx, row.next, id.Positions)
}

// addLane writes the lane's first row. Its positions replace any that an earlier row has left.
func (c *claim) addLane(ctx context.Context, tx Querier) error {
	err := tx.Exec(ctx, `INSERT INTO `+c.own("lanes")+` (term, next, target, log_id, lane, pruned_below) VALUES (?, ?, ?, ?, ?, 0)`,
		c.withLane(c.id.Term, c.id.Next.Seq)...)
	if err != nil {
		return err
	}
	return c.positions.store(ctx, tx, c.id.Next.Seq, c.id.Positions)
}
