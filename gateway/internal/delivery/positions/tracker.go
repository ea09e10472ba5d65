package positions

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/receiver"
	"forebay/replicate"
	"forebay/replicate/state"
)

// Tracker follows the positions of one lane's sinks. It is safe for concurrent use. The first
// call for a sink that is far behind may have to read that sink's backlog.
type Tracker struct {
	lane *replicate.Lane

	mu    sync.Mutex
	sinks map[string]*tracked
	// encoded is the last result of After. Sinks that have caught up store the same text.
	encoded atomic.Pointer[encodedPositions]
}

type encodedPositions struct {
	Stored
	text string
}

// tracked is the window of one sink.
type tracked struct {
	lock chan struct{}
	window
	// others begins where a narrowing ends.
	others window
}

// NewTracker returns the tracker of a lane. It stays valid from term to term.
func NewTracker(lane *replicate.Lane) *Tracker {
	return &Tracker{lane: lane, sinks: map[string]*tracked{}}
}

// Tracks tells whether this is the lane's tracker. t may be nil.
func (t *Tracker) Tracks(lane *replicate.Lane) bool { return t != nil && t.lane == lane }

// offsets asks a sink's window. The result has no posted topics, and is not below the offsets
// that the sink was adopted with.
func (t *Tracker) offsets(ctx context.Context, sink string, ask func(*tracked) (Offsets, error)) (Offsets, error) {
	t.mu.Lock()
	k := t.sinks[sink]
	if k == nil {
		k = &tracked{lock: make(chan struct{}, 1)}
		t.sinks[sink] = k
	}
	t.mu.Unlock()
	select {
	case k.lock <- struct{}{}:
		defer func() { <-k.lock }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	offsets, err := ask(k)
	if err != nil {
		return nil, fmt.Errorf("finding the offsets of sink %s: %w", sink, err)
	}
	maps.DeleteFunc(offsets, func(_ Partition, at record.Position) bool { return at.TopicID == record.PostedTopicID() })
	adopted, err := AdoptedBy(t.lane, sink)
	adopted.Raise(offsets)
	return offsets, err
}

// Before returns the positions of a destination that has all batches below the sink's cursor.
func (t *Tracker) Before(ctx context.Context, sink string, cursor uint64, narrowed selection.Narrowing) (Stored, error) {
	return t.stored(ctx, sink, narrowed.From(cursor), func(w *window) (Offsets, error) { return w.before(ctx, t.lane, cursor) })
}

// stored describes the offsets that ask returns, with the other topics at the end of the narrowing.
func (t *Tracker) stored(ctx context.Context, sink string, narrowed selection.Narrowing, ask func(*window) (Offsets, error)) (Stored, error) {
	offsets, err := t.offsets(ctx, sink, func(k *tracked) (Offsets, error) {
		offsets, err := ask(&k.window)
		if err != nil || narrowed.Until == 0 {
			k.others = window{}
			return offsets, err
		}
		return offsets, k.others.raiseOthers(ctx, t.lane, offsets, narrowed)
	})
	if err != nil {
		return Stored{}, err
	}
	stored := t.Describe(ctx, sink, offsets)
	stored.Narrowed = narrowed
	return stored, nil
}

// After returns the text to store with the batch at the sink's cursor, once it is settled. For a
// run, seq is its last batch. isDeleted is as for [Stored.OmitDeleted].
func (t *Tracker) After(ctx context.Context, sink string, seq uint64, narrowed selection.Narrowing, isDeleted func(topic string) bool) (string, error) {
	first, _ := t.lane.RunOf(sink, seq)
	if known, _ := t.lane.Sink(sink); known.Cursor > first {
		first = min(known.Cursor, seq) // the rest of a run that was partly released
	}
	stored, err := t.stored(ctx, sink, narrowed.From(seq+1), func(w *window) (Offsets, error) { return w.after(ctx, t.lane, first, seq) })
	if err != nil {
		return "", err
	}
	stored.OmitDeleted(t.lane, isDeleted)
	return t.encode(stored), nil
}

func (t *Tracker) encode(s Stored) string {
	if last := t.encoded.Load(); last != nil && maps.Equal(last.Offsets, s.Offsets) {
		rest := s
		rest.Offsets = last.Offsets // DeepEqual recognizes the same map at once
		if reflect.DeepEqual(last.Stored, rest) {
			return last.text
		}
	}
	text := s.Text()
	t.encoded.Store(&encodedPositions{s, text})
	return text
}

// someUncut is a lane whose Uncut was read earlier, and lists only some partitions.
type someUncut struct {
	*replicate.Lane
	positions []state.PartitionPosition
	last      uint64
}

func (u someUncut) Uncut() ([]state.PartitionPosition, uint64) { return u.positions, u.last }

// ofTopics returns the positions of the topics that a filter accepts. A nil filter accepts all.
func ofTopics(positions []state.PartitionPosition, wanted func(topic string) bool) []state.PartitionPosition {
	if wanted == nil {
		return positions
	}
	var own []state.PartitionPosition
	for _, p := range positions {
		if wanted(p.Topic) {
			own = append(own, p)
		}
	}
	return own
}

// Safe returns each partition's first offset that some sink still lacks. gets returns the filter
// of a sink's topics, which is nil for all. detached returns the offsets of a sink that is off the log.
func (t *Tracker) Safe(ctx context.Context, gets func(record.SinkState) func(topic string) bool, detached func(record.SinkState) (Offsets, error)) (Offsets, error) {
	uncut, last := t.lane.Uncut()
	safe := lowest(uncut, nil)
	for _, sink := range t.lane.Sinks() {
		if !sink.Detached && sink.Cursor > last {
			continue // it lacks only what is not cut yet
		}
		offsets, err := t.offsets(ctx, sink.Name, func(w *tracked) (Offsets, error) {
			// A delivery may have moved the window since the list was read.
			sink, _ = t.lane.Sink(sink.Name)
			if sink.Detached {
				return Offsets{}, nil
			}
			return w.before(ctx, someUncut{t.lane, ofTopics(uncut, gets(sink)), last}, sink.Cursor)
		})
		if sink.Detached {
			offsets, err = detached(sink)
		}
		if err != nil {
			return nil, err
		}
		wanted := gets(sink)
		for p, at := range offsets {
			if was, known := safe[p]; known && at.Next < was.Next && (wanted == nil || wanted(p.Topic)) {
				safe[p] = at
			}
		}
	}
	return safe, nil
}

// Describe returns the positions of a destination that stands at some offsets.
func (t *Tracker) Describe(ctx context.Context, sink string, offsets Offsets) Stored {
	form, _ := t.lane.Identity()
	s := Stored{
		Lanes: form.Lanes, Adoption: Adoption(t.lane), Clusters: map[string]string{},
		Offsets: offsets, Pending: t.pending(ctx, sink), Reused: ReuseIn(t.lane, offsets),
	}
	for p := range offsets {
		name := record.ReceiverOf(p.Topic)
		if _, asked := s.Clusters[name]; !asked {
			s.Clusters[name], _ = t.lane.Value(receiver.ValueKey(record.PrefixOf(name), receiver.ClusterKey))
		}
	}
	return s
}

// pending lists the records that a sink has refused, and that have not arrived anywhere yet.
func (t *Tracker) pending(ctx context.Context, sink string) []Pending {
	known, _ := t.lane.Sink(sink)
	var list []Pending
	count, first := t.lane.ParkedOf(sink, MaxNamed)
	if count > 0 {
		list = append(list, Parked(count, first))
	}
	if known.Sent+known.Redriven == 0 {
		return list
	}
	room := MaxNamed - len(first)
	for _, parcel := range t.lane.OpenParcels() {
		if cmp.Or(parcel.From, parcel.To) != sink {
			continue
		}
		i := slices.IndexFunc(list, func(p Pending) bool { return p.To == parcel.To })
		if i < 0 {
			i, list = len(list), append(list, Pending{To: parcel.To})
		}
		list[i].Batch, list[i].Records = parcel.Seq, list[i].Records+parcel.Records
		if room == 0 {
			continue
		}
		letters, _ := t.lane.LettersOf(ctx, parcel.Parcel) // without names, the count remains
		for _, l := range letters[:min(room, len(letters))] {
			list[i].name(l.RecordID)
			room--
		}
	}
	return list
}
