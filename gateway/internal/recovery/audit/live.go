package audit

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/internal/readback"
	"forebay/replicate"
)

// Live compares one sink's destination with the log of the node in which it runs. All fields are
// required.
type Live struct {
	File *config.File
	// Lanes has this node's copies of all lanes.
	Lanes       []*replicate.Lane
	Sink        string
	Destination *Destination
	Scratch     Scratch
	// Pace is called with the number of records that have been read since the last call. It may block.
	Pace func(ctx context.Context, records int) error
	// Progress is called now and then while the comparison advances.
	Progress func()
}

// Shape says which windows suit a destination.
type Shape uint8

// The shapes.
const (
	// Appended rows do not change, so any window can be verified by itself.
	Appended Shape = iota + 1
	// Keyed rows are replaced, so the cost of a window includes all later batches.
	Keyed
	// Totals need a window with all batches.
	Totals
)

// Shape connects to the destination, and fails if it cannot be read back at present.
func (d *Destination) Shape(ctx context.Context) (Shape, error) {
	reader, err := d.sink.ReadBack.Rows.ReadBack(ctx)
	if err != nil {
		return 0, err
	}
	defer reader.Close()
	if reader.Traits().Totals {
		return Totals, nil
	}
	if readback.AbilitiesOf(reader).Keyed != nil {
		return Keyed, nil
	}
	return Appended, nil
}

// Span is the batches of one lane from First on and below End.
type Span struct {
	First uint64 `json:"first"`
	End   uint64 `json:"end"`
}

// IsEmpty reports whether the span has no batch.
func (s Span) IsEmpty() bool { return s.First >= s.End }

// Window selects what [Live.Verify] compares.
type Window struct {
	// Spans has one item for each lane. An empty span stands where the lane's later batches begin.
	Spans []Span
	// LooksBack takes care to rule out races: it waits for this node's copies of the lanes, and lets
	// the deliveries just before the window explain a row whose key has records in several lanes.
	LooksBack bool
	// If KeyGroups is above 1, the keys are divided into that many groups, and only KeyGroup is compared.
	// The group of a key is the remainder of its digest.
	KeyGroups, KeyGroup uint64
	// Columns are compared even if none of the window's records sets them.
	Columns Columns
	// SettingsKnownFrom is the time, in Unix milliseconds, from which the sink is known to have had its
	// present settings. The files of earlier batches may be in other folders.
	SettingsKnownFrom int64
}

// Columns has the sorted digests of some columns that a window without their records would leave to
// an application.
type Columns []uint32

func digestOfColumn(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

// With returns the union of both.
func (c Columns) With(more Columns) Columns {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(c, more))))
}

func (c Columns) has(name string) bool {
	_, found := slices.BinarySearch(c, digestOfColumn(name))
	return found
}

// Result is what [Live.Verify] has found.
type Result struct {
	Differences []*Difference
	// Damage has the batches with differences in each lane, and Repair the steps that remove them.
	Damage []Span
	Repair []string
	// Topics has the topics that those steps redeliver, or is nil for all topics.
	Topics []string
	// DamagedKey is the digest of one key that differs, in a destination with keys.
	DamagedKey uint64
	// Columns has those that a smaller window needs to find the same differences.
	Columns Columns
	// Unverified describes for people what may be wrong, although it was not found to differ.
	Unverified []string
	// Inconclusive is true if some of the window's records could not be judged, and never will be.
	Inconclusive bool
	// Matches is true if the rows are as the present settings would have written them, for all batches
	// that the log still has.
	Matches bool
	// ScanTime is how long the destination was read.
	ScanTime time.Duration
}

// Verify compares the deliveries of a window with the destination. Record data in the error is marked
// as private, and the keys of differences are not.
func (l *Live) Verify(ctx context.Context, window Window) (*Result, error) {
	run := &liveRun{Live: l, window: window}
	a := &audit{
		Config: Config{
			File: l.File, Sink: l.Sink, Since: logpoint.Point{Oldest: true}, SinceStated: true,
			Progress: func(string, ...any) { l.Progress() }, scratch: l.Scratch, live: run,
		},
		owed: make([]uint64, len(l.Lanes)),
	}
	a.views, _ = a.openViews() // those of a running node are always there
	if _, err := a.run(ctx); err != nil {
		return nil, err
	}
	if err := l.Pace(ctx, run.unpaced); err != nil {
		return nil, err
	}
	return run.resultOf(a.sinks[0])
}

// liveRun is one call of [Live.Verify]. Its methods do nothing if it is nil.
type liveRun struct {
	*Live
	window   Window
	unpaced  int
	scanTime time.Duration
}

func (r *liveRun) resultOf(s *sinkCheck) (*Result, error) {
	result := &Result{ScanTime: r.scanTime}
	if explained, ok := errors.AsType[*explainedMismatch](s.cause); ok {
		result.Inconclusive, result.Unverified = true, []string{"missing or additional rows, because " + explained.cause}
		return result, nil
	}
	if s.cause != nil {
		return nil, s.cause
	}
	source := s.source.(*logSource)
	result.Inconclusive, result.Matches = source.log.overtaken, source.matchesToday()
	for _, u := range s.Unproved {
		result.Unverified = append(result.Unverified, u.Meaning())
	}
	if s.Verdict != Differs {
		return result, nil
	}
	result.Differences, result.Repair, result.DamagedKey = s.Differences, s.Mend, source.damagedKey
	result.Topics = s.repairTopics()
	for _, name := range s.traits.SetColumns {
		result.Columns = append(result.Columns, digestOfColumn(name))
	}
	result.Columns = result.Columns.With(r.window.Columns)
	for k, span := range r.window.Spans {
		if lane, isDamaged := source.damage[uint32(k)]; isDamaged && lane.first > 0 {
			span = Span{First: lane.first, End: lane.last + 1}
		} else if len(source.damage) > 0 { // otherwise the rows that differ name no batch
			span = Span{}
		}
		result.Damage = append(result.Damage, span)
	}
	return result, nil
}

func (r *liveRun) assumeColumns(reader readback.Abilities) {
	if r != nil && reader.AssumeSet != nil {
		reader.AssumeSet(r.window.Columns.has)
	}
}

// useDeliveries limits a reader to the places where the deliveries can have written, and returns
// the function that notes each delivery. It returns nil if the whole destination is to be read.
func (r *liveRun) useDeliveries(reader readback.Abilities) func(readback.Delivery) {
	if r == nil || reader.UseDeliveries == nil {
		return nil
	}
	reader.UseDeliveries(r.Progress)
	return reader.NoteDelivery
}

// pace counts one record.
func (r *liveRun) pace(ctx context.Context) error {
	const step = 256
	if r == nil {
		return nil
	}
	r.unpaced++
	if r.unpaced < step {
		return nil
	}
	r.unpaced = 0
	return r.Pace(ctx, step)
}

func (r *liveRun) samples(key readback.Key) bool {
	return r == nil || r.window.KeyGroups <= 1 || key.Digest%r.window.KeyGroups == r.window.KeyGroup
}

// timeScan measures the time until its result is called.
func (r *liveRun) timeScan() (stop func()) {
	began := time.Now()
	return func() {
		if r != nil {
			r.scanTime += time.Since(began)
		}
	}
}
