package iceberg

import (
	"context"
	"fmt"
	"slices"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
)

// maxConnected is the largest number of tables in a delivery for which the tables keep their idle
// connections.
const maxConnected = 16

// Deliver writes the data files of all tables, stores an intent in the ledger, and then commits to
// each table.
func (s *TableSet) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if s.lane == nil {
		return sinks.ErrNotOpen
	}
	if err := s.lane.id.CheckBatch(&b); err != nil {
		return err
	}
	v, err := s.currentLedger(ctx)
	if err != nil {
		return err
	}
	if m := v.Marks[b.ID.Lane]; m.Next > b.ID.Seq {
		if err = m.ReportFound(ctx, &b); err == nil {
			s.lane.noteMarked(&b)
		}
		return err
	}
	d := &delivery{TableSet: s, batch: &b, ledgerView: v}
	defer d.close(ctx)
	return d.run(ctx, settle)
}

// delivery is one attempt of a [TableSet].
type delivery struct {
	*TableSet
	batch *record.Batch
	// ledgerView is the ledger's state after the attempt's last commit to it.
	ledgerView *state.View
	routing    *routing
	// done lists the shares that an earlier attempt has committed. due lists the portions of all
	// other tables.
	done []state.Share
	due  []*portion
}

func (d *delivery) run(ctx context.Context, settle sinks.Settle) (err error) {
	if d.routing, err = route(ctx, d.batch, d.router); err != nil {
		return err
	}
	if err := d.findDue(); err != nil {
		return err
	}
	if err := d.writeAll(ctx); err != nil {
		return fmt.Errorf("writing batch %v: %w", record.ShortBatch(d.batch.ID), err)
	}
	refusals, err := d.routing.allRefusals(ctx)
	if err != nil {
		return err
	}
	d.routing.reportCounts(ctx)
	record.NoteTables(ctx, d.tableCounts())
	if err := settle(ctx, refusals); err != nil {
		return err
	}
	return d.commitAll(ctx)
}

func (d *delivery) findDue() error {
	id := d.lane.id
	partial, err := d.ledgerView.IntentOf(id.Lane)
	if err != nil {
		return err
	}
	if partial != nil && partial.Mark.Next == d.batch.ID.Seq+1 {
		d.done = partial.Shares
	}
	start, err := d.ledgerView.StartOf(id.Lane)
	if err != nil {
		return err
	}
	for _, p := range d.routing.portions {
		p.ledgerStart = start
		if slices.ContainsFunc(d.done, func(s state.Share) bool { return s.Name == p.name }) {
			continue
		}
		if p.member, err = d.member(p.name, memberIdentity(id, d.ledgerView)); err != nil {
			return err
		}
		if p.expected, err = d.ledgerView.EntryOf(id.Lane, p.name); err != nil {
			return err
		}
		d.due = append(d.due, p)
	}
	return nil
}

func (d *delivery) writeAll(ctx context.Context) error {
	limit := d.bufferBytes
	// A buffered record knows only whether its first row is superseded, so records with several
	// rows cannot be buffered.
	if d.batch.Superseded != nil && d.model.mapping.Splits {
		limit = 0
	}
	buffered, large := groupByMemory(d.due, limit)
	for _, group := range buffered {
		if err := d.routing.fill(ctx, group); err != nil {
			return err
		}
		if err := eachTable(group, func(_ int, p *portion) error { return d.write(ctx, p) }); err != nil {
			return err
		}
	}
	for _, p := range large {
		if err := d.write(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// write writes one portion. If the table is incompatible, it refuses the portion's records, so that
// the other tables can continue. If refused records would be lost, it fails the attempt instead.
func (d *delivery) write(ctx context.Context, p *portion) error {
	defer d.closeIdleConnections(p)
	err := p.write(ctx, d.routing.batchOf(p))
	p.buffer = nil
	// If the catalog has accepted the table before, a rejection is probably a temporary fault of
	// the catalog.
	isRejected := catalog.IsInvalid(err) && !d.ledgerView.HasWritten(p.name)
	switch isUnfit := datafile.IsUnfit(err) || isRejected; {
	case err == nil:
		p.member.mismatch.Store(nil)
	case isUnfit && !d.batch.DropsRefused:
		p.close(ctx)
		p.unfit = err
		p.refusals = nil
		p.member.mismatch.Store(p.member.table.notice(notice.TableMismatch, "the sink refuses all records for "+err.Error(), ""))
		return nil
	}
	return err
}

// closeIdleConnections closes a table's connections if the delivery has many tables, because
// hundreds of tables would keep too many open.
func (d *delivery) closeIdleConnections(p *portion) {
	if len(d.due) > maxConnected {
		p.member.table.files.Close()
	}
}

func (d *delivery) commitAll(ctx context.Context) (err error) {
	b := d.batch
	changing := slices.DeleteFunc(slices.Clone(d.due), func(p *portion) bool { return p.draft == nil })
	in := &state.Intent{Mark: d.lane.markOf(b), Upserts: d.settings.Upserts(), Shares: d.done}
	for _, p := range changing {
		in.Shares = append(in.Shares, p.share)
	}
	if len(in.Shares) == 0 && d.lane.mayOmitMark(d.ledger, b) {
		return b.Unmarked(ctx)
	}
	if err := d.announce(ctx, in, changing); err != nil {
		return err
	}
	err = eachTable(changing, func(_ int, p *portion) error {
		defer d.closeIdleConnections(p)
		defer p.close(ctx)
		return p.member.commit(ctx, p.draft, p.share, in.Mark.Next, p.content)
	})
	if err != nil {
		return err
	}
	if _, err := d.updateLedger(ctx, d.ledgerView, d.lane, func(c *state.Change) { c.Complete(in) }); err != nil {
		return err
	}
	d.lane.noteMarked(b)
	d.written = nil
	for _, p := range changing {
		d.written = append(d.written, p.member)
	}
	return nil
}

// announce stores the intent in the ledger. A deposed leader fails here, before it can commit to
// any member.
func (d *delivery) announce(ctx context.Context, in *state.Intent, changing []*portion) (err error) {
	if len(changing) == 0 {
		return nil
	}
	for _, p := range changing {
		if p.share.Staged != nil {
			d.stranded = append(d.stranded, p.keepStaged())
		}
	}
	ledger := d.ledgerView
	d.ledgerView, err = d.updateLedger(ctx, ledger, d.lane, func(c *state.Change) {
		c.SetIntent(*in)
		for _, p := range changing {
			if p.loss != nil {
				c.ReportLoss(ledger, p.name, *p.loss)
			}
		}
	})
	if err == nil {
		d.stranded = nil
	}
	return err
}

func (d *delivery) close(ctx context.Context) {
	// The task never returns an error.
	_ = eachTable(d.due, func(_ int, p *portion) error {
		p.close(ctx)
		return nil
	})
}
