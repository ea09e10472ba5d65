package positions

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// fakeLog has batches of one topic with three partitions.
type fakeLog struct {
	kept  []record.BatchInfo
	last  uint64
	next  [3]int64
	reads int
	fail  bool // the next read fails
}

var errRead = errors.New("the read was cancelled")

func (l *fakeLog) Batches(from uint64, _ int) []record.BatchInfo {
	if i := slices.IndexFunc(l.kept, func(b record.BatchInfo) bool { return b.ID.Seq >= from }); i >= 0 {
		return l.kept[i : i+1]
	}
	return nil
}

func (l *fakeLog) RangesOf(_ context.Context, info record.BatchInfo) ([]record.Range, error) {
	l.reads++
	if l.fail {
		l.fail = false
		return nil, errRead
	}
	return info.Ranges, nil
}

func (l *fakeLog) Uncut() (all []state.PartitionPosition, last uint64) {
	for p, next := range l.next {
		all = append(all, state.PartitionPosition{Topic: "t", Partition: int32(p), Position: record.Position{Next: next}})
	}
	return all, l.last
}

func (l *fakeLog) FirstSeq() uint64 { return l.from(0) }

func (l *fakeLog) from(seq uint64) uint64 {
	for _, b := range l.Batches(seq, 1) {
		return b.ID.Seq
	}
	return l.last + 1
}

func (l *fakeLog) cut(records ...int64) {
	l.last++
	b := record.BatchInfo{ID: record.BatchID{Seq: l.last}}
	for p, n := range records {
		if n > 0 {
			b.Ranges = append(b.Ranges, record.Range{Topic: "t", Partition: int32(p), First: l.next[p], Last: l.next[p] + n - 1})
			l.next[p] += n
		}
	}
	l.kept = append(l.kept, b)
}

// lowestFrom looks at every batch.
func (l *fakeLog) lowestFrom(seq uint64) Offsets {
	next := l.next
	for _, b := range l.kept {
		for _, r := range b.Ranges {
			if b.ID.Seq >= seq {
				next[r.Partition] = min(next[r.Partition], r.First)
			}
		}
	}
	return Offsets{{"t", 0}: {Next: next[0]}, {"t", 1}: {Next: next[1]}, {"t", 2}: {Next: next[2]}}
}

func TestTheWindowAgreesWithAScanOfAllBatches(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		log, w, cursor := new(fakeLog), new(window), uint64(1)
		check := func(ask func(context.Context, Batches, uint64) (Offsets, error), from uint64) {
			log.fail = random.IntN(5) == 0
			got, err := ask(t.Context(), log, cursor)
			if errors.Is(err, errRead) {
				got, err = ask(t.Context(), log, cursor)
			}
			if want := log.lowestFrom(from); err != nil || !maps.Equal(got, want) {
				t.Fatalf("seed %d, from batch %d: got %v, %v; want %v", seed, from, got, err, want)
			}
		}
		for range 200 {
			switch step := random.IntN(20); {
			case step < 7:
				log.cut(random.Int64N(9), random.Int64N(2), random.Int64N(10)/9)
			case step < 12 && cursor <= log.last:
				last := cursor // of a run
				for _, b := range log.Batches(cursor+1, 1+random.IntN(2)) {
					if b.ID.Seq == last+1 && random.IntN(2) == 0 {
						last++
					}
				}
				if random.IntN(4) > 0 { // otherwise the destination had the batch
					check(func(ctx context.Context, log Batches, seq uint64) (Offsets, error) {
						return w.after(ctx, log, seq, last)
					}, last+1)
				}
				cursor = last + 1
			case step == 12:
				p := random.IntN(3)
				log.next[p] = random.Int64N(log.next[p] + 1)
			case step == 13:
				log.last += 1000
			case step == 14:
				log.kept = slices.DeleteFunc(log.kept, func(b record.BatchInfo) bool { return b.ID.Seq < cursor })
			case step == 15:
				cursor -= min(cursor, 3)
			default:
				check(w.before, cursor)
			}
			cursor = log.from(cursor)
		}
	}
}

func TestABacklogIsReadTwiceAtMost(t *testing.T) {
	const batches = 500
	log, w := new(fakeLog), new(window)
	for range batches {
		log.cut(5, 0, 1)
	}
	for seq := uint64(1); seq <= batches; seq++ {
		_, err := w.after(t.Context(), log, seq, seq)
		_, safe := w.before(t.Context(), log, seq)
		if err != nil || safe != nil {
			t.Fatal(err, safe)
		}
		log.kept = log.kept[1:] // released at once
	}
	if log.reads > 2*batches {
		t.Errorf("%d reads of %d batches", log.reads, batches)
	}
	if _, err := Before(t.Context(), log, 7); !errors.Is(err, record.ErrReleased) {
		t.Errorf("a released batch gives %v", err)
	}
}
