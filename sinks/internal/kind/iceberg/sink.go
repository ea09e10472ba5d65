// Package iceberg implements the sink that appends or upserts rows into Apache Iceberg tables, with
// exactly-once delivery. A [Sink] writes one table, and a [TableSet] writes a table for each name
// that a pattern produces.
//
// Each lane commits independently. A single commit adds a batch's data files and advances the
// lane's mark, which records the batches that the table contains. The commit succeeds only if the
// table's main branch is still at the snapshot that the lane last saw, so other programs may write
// to the table, compact it and expire its snapshots concurrently.
//
// This package contains the settings and the commit protocols. DESIGN.md lists the subpackages,
// describes the stored values, and explains why a crash at any step is safe.
package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/upsert"
	"forebay/sinks/internal/mapped"
)

// Sink delivers one lane to one table. Package sinks defines the rules for calling it.
type Sink struct {
	settings *Settings
	env      sinks.Env
	table    *table
	rows     *datafile.Writer
	mapping  mapped.Mapping
	// notices is shared by the members of a [TableSet].
	notices *notice.Set
	// These fields are used only by upserts. runInterval is the time between two runs of a lane.
	passBytes   int
	filters     *upsert.Filters
	runInterval time.Duration
	slowScan    condition
	// lane is nil unless the sink is open.
	lane *lane
	// compactor merges small files if the settings enable that.
	compactor compactor
}

var (
	_ sinks.Advancer     = (*Sink)(nil)
	_ sinks.Watcher      = (*Sink)(nil)
	_ notice.Reporter    = (*Sink)(nil)
	_ sinks.Adoptable    = (*Sink)(nil)
	_ sinks.Auditable    = (*Sink)(nil)
	_ sinks.Forgetter    = (*Sink)(nil)
	_ sinks.RepeatFinder = (*Sink)(nil)
	_ sinks.Previewer    = (*Sink)(nil)
	_ sinks.Warner       = (*Sink)(nil)
)

// Destination implements [sinks.Sink].
func (s *Sink) Destination() string { return s.settings.destination() }

// Preview implements [sinks.Previewer].
func (s *Sink) Preview(context.Context) (sinks.Preview, error) { return s.rows.Preview(), nil }

// Warnings implements [sinks.Warner].
func (s *Sink) Warnings() []string {
	return slices.Concat(s.rows.Warnings(), s.settings.serviceWarnings(), s.settings.copyWarnings())
}

// Open creates the table if necessary, and claims it. The snapshot that Open commits fences out
// every earlier commit of the lane that is still in flight.
func (s *Sink) Open(ctx context.Context, id sinks.Identity) error {
	if s.lane != nil {
		return errors.New("the sink is already open")
	}
	id.Next = record.BatchID{Lane: id.Lane, Seq: max(id.Next.Seq, 1)}
	l := &lane{id: id, format: s.settings.ownerFormat()}
	v, err := s.table.load(ctx)
	if errors.Is(err, catalog.ErrNoTable) {
		v, err = s.create(ctx, l, err)
	}
	if err != nil {
		return err
	}
	l.uuid = v.UUID
	admit := func(v *state.View) (state.Change, error) {
		c, err := l.admit(v)
		l.held = c.Mark.Next
		return c, s.table.wrap(cmp.Or(err, s.checkAppends(v)))
	}
	// Check the owner first, so that the columns of another sink's table are never changed.
	if _, err := admit(v); err != nil {
		return err
	}
	if v, err = s.claimKey(ctx, v); err != nil {
		return err
	}
	if v, err = s.grow(ctx, v, nil); err != nil {
		return err
	}
	if err := s.table.fence(ctx, v, admit); err != nil {
		return err
	}
	s.notices.End(func(n notice.Lasting) bool { return n.Subject.Table != s.table.name })
	s.importNotices(v, id.Lane)
	s.rows.ReviewNotices(v.Shape())
	s.lane = l
	l.markedAt = time.Now()
	return nil
}

// create creates the table, unless that would hide the loss of delivered rows. missing is the
// catalog's error for the missing table.
func (s *Sink) create(ctx context.Context, l *lane, missing error) (*state.View, error) {
	if err := l.mayClaim("the table does not exist in the catalog"); err != nil {
		return nil, s.table.wrap(err)
	}
	if !s.settings.Create {
		return nil, fmt.Errorf("%w. Create the table, or set create = true", missing)
	}
	want, err := s.rows.Plan(ctx, nil, nil)
	if err != nil {
		return nil, s.table.wrap(err)
	}
	return s.table.create(ctx, want, s.settings)
}

// grow makes one attempt to add the columns that the settings require, and those that b requires
// unless b is nil.
func (s *Sink) grow(ctx context.Context, v *state.View, b *record.Batch) (*state.View, error) {
	want, err := s.rows.Plan(ctx, v.Shape(), b)
	if err != nil || want == nil {
		return v, s.table.wrap(err)
	}
	return s.table.reshape(ctx, v, want)
}

// Close implements [sinks.Sink].
func (s *Sink) Close() error {
	s.lane = nil
	s.compactor.hasNoJournal = false
	s.table.files.DropCache()
	s.filters.Release()
	s.table.close()
	return nil
}
