package iceberg

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/state"
)

// lane checks a table against what the leader of one lane knows about it. It performs no I/O.
type lane struct {
	// id.Next follows the log's cursor.
	id sinks.Identity
	// format is the lowest format that the owner must have. name is the Name to store in a new
	// owner.
	format int
	name   string
	// uuid identifies the opened table, which must contain all batches below held.
	uuid string
	held uint64
	// markedAt is when the table last received the lane's positions.
	markedAt time.Time
	// skips is the number of idle checks that remain to be skipped.
	skips int64
	// stranded counts the attempts at the current batch whose files had to remain in the storage.
	// strandedAt is the mark's Sequence at the time of the first such attempt.
	stranded   int
	strandedAt int64
}

var (
	errReplaced   = sinks.Reopen(errors.New("the table was replaced or has a different owner"))
	errRolledBack = sinks.Reopen(errors.New("the table was rolled back or restored"))
)

// refreshEvery is how often the lane commits its positions to a table whose rows do not change.
const refreshEvery = 6 * time.Hour

// mayOmitMark reports whether a settled batch that changes no row can skip its commit. A batch with
// refusals cannot, because the positions must list the refused records, and the mark must rule out
// a delayed commit that may contain them.
func (l *lane) mayOmitMark(t *table, b *record.Batch) bool {
	hasRefusals := b.LastRefusal != nil && b.LastRefusal() > 0
	needsMark := hasRefusals || t.isInDoubt() || time.Since(l.markedAt) >= refreshEvery
	return b.Unmarked != nil && !needsMark
}

// markOf returns the mark that covers a settled batch, without its Sequence.
func (l *lane) markOf(b *record.Batch) state.Mark {
	m := state.Mark{Term: b.Term, Next: b.ID.Seq + 1, Cursor: l.id.Next.Seq, Positions: b.StoredPositions()}
	if b.LastRefusal != nil {
		m.LastRefusal = b.LastRefusal()
	}
	return m
}

// noteMarked records that the table contains the mark of a delivered batch.
func (l *lane) noteMarked(b *record.Batch) {
	l.held = max(l.held, b.ID.Seq+1)
	l.stranded = 0
	l.markedAt = time.Now()
}

// mayClaim is called for a table that is missing or has no owner. It returns an error if the sink
// has delivered before, because claiming the table would hide the loss of those rows.
func (l *lane) mayClaim(found string) error {
	if l.id.Unclaimed(found) == nil {
		return nil
	}
	if l.format == state.LedgerFormat {
		return sinks.Reopen(fmt.Errorf("%w: %s, although it is the ledger in which the sink records its progress. The sink will write nothing until the ledger is restored. "+
			"If it was renamed, update the ledger setting. If it was dropped permanently, run `%s` to continue with a new one, and then audit the sink",
			sinks.ErrAbsent, found, l.id.AcceptCommand()))
	}
	return sinks.Reopen(fmt.Errorf("%w: %s, although the sink has delivered to it before. The sink will write nothing until the original table is restored. "+
		"If the table was renamed, update the table setting. "+
		"If it was dropped permanently, run `forebay sinks rewind %s --to oldest` to fill a new table from the log, or `%s` to continue without the old rows",
		sinks.ErrAbsent, found, l.id.Sink, l.id.AcceptCommand()))
}

// claim returns the change that claims the table and raises the lane's term.
func (l *lane) claim(v *state.View) (state.Change, error) {
	id := &l.id
	c := state.Change{Lane: id.Lane, Mark: v.Marks[id.Lane], Owner: state.Owner{
		Format: max(l.format, v.Owner.Format), Gateway: id.Gateway, LogID: id.LogID, Sink: id.Sink,
		Generation: max(id.Generation, v.Owner.Generation), Since: v.Owner.Since, Name: cmp.Or(v.Owner.Name, l.name),
	}}
	c.Mark.Term = id.Term
	is := v.Owner.Claim()
	if id.Was != "" && is.Sink == id.Was {
		is.Sink = id.Sink
	}
	switch of := is.Differs(c.Owner.Claim(), ""); {
	case v.UUID != l.uuid:
		return c, errReplaced
	case !v.HasOwner():
		return c, l.mayClaim("the table with this name does not have the property " + state.OwnerKey)
	case of != "":
		return c, sinks.Permanent(fmt.Errorf("%w: the table is owned by %s: %s", sinks.ErrForeign, of, sinks.Elsewhere("table")))
	case (v.Owner.Format == state.LedgerFormat) != (l.format == state.LedgerFormat):
		return c, sinks.Permanent(fmt.Errorf("%w: a table cannot serve both for rows and as a ledger: %s", sinks.ErrForeign, sinks.Elsewhere("table")))
	}
	return c, l.checkTerm(v.Marks[id.Lane])
}

// admit returns the change that opens the lane, or an error if the table is inconsistent with the
// log.
func (l *lane) admit(v *state.View) (state.Change, error) {
	c, err := l.claim(v)
	if err != nil {
		return c, err
	}
	id := &l.id
	m := &c.Mark
	next := l.id.Next.Seq
	before := m.Next
	switch {
	case id.Forget:
		m.Next = min(m.Next, next)
		m.Cursor = min(m.Cursor, next)
	case id.New:
		// The previous sink's last run may have different bounds from this sink's.
		m.Cursor = m.Next
	}
	advice := sinks.Elsewhere("table")
	if err := cmp.Or(id.CheckNext(m.Cursor, advice), id.CheckHeld(max(m.Next, 1)-1, advice)); err != nil {
		return c, err
	}
	if err := id.CheckHas(m.Next); err != nil {
		return c, fmt.Errorf("the table was rolled back or replaced: %w", err)
	}
	m.Next = max(m.Next, next)
	m.Cursor = next
	if m.Next == next && (before != next || id.Positions != "") {
		m.Positions = id.Positions
	}
	return c, nil
}

// verify checks that the table is still the one that was opened, and that it contains all delivered
// batches.
func (l *lane) verify(v *state.View) error {
	id := &l.id
	m := v.Marks[l.id.Lane]
	if v.UUID != l.uuid || v.Owner.LogID != id.LogID || v.Owner.Sink != id.Sink {
		return errReplaced
	}
	if err := l.checkTerm(m); err != nil {
		return err
	}
	if v.Undone[id.Lane] || m.Term < id.Term || m.Next < l.held {
		return errRolledBack
	}
	return nil
}

func (l *lane) checkTerm(m state.Mark) error {
	if m.Term <= l.id.Term {
		return nil
	}
	return sinks.Permanent(&sinks.FencedError{Held: m.Term, Term: l.id.Term})
}
