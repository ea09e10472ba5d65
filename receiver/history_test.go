package receiver

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// replica is a broker's log of one partition: identifiable records, and the start of each epoch.
type replica struct {
	entries []entry
	epochs  []record.Epoch
}

type entry struct {
	epoch int32
	id    int
}

// lead begins an epoch. A broker records the epoch before it writes any record in it.
func (r *replica) lead(epoch int32) {
	r.epochs = append(r.epochs, record.Epoch{Epoch: epoch, From: int64(len(r.entries))})
}

// endOf is what Kafka answers to OffsetForLeaderEpoch (LeaderEpochFileCache.endOffsetFor).
func (r *replica) endOf(epoch, current int32) kafkaconn.EpochEnd {
	e := kafkaconn.EpochEnd{Leader: kafkaconn.Leader{Epoch: current}, Epoch: -1, Offset: -1}
	last := len(r.epochs) - 1
	higher, found := slices.BinarySearchFunc(r.epochs, epoch+1, func(e record.Epoch, n int32) int { return cmp.Compare(e.Epoch, n) })
	_ = found
	switch {
	case last >= 0 && r.epochs[last].Epoch == epoch:
		e.Epoch, e.Offset = epoch, int64(len(r.entries))
	case higher > last:
	case higher == 0:
		e.Epoch, e.Offset = epoch, r.epochs[0].From
	default:
		e.Epoch, e.Offset = r.epochs[higher-1].Epoch, r.epochs[higher].From
	}
	return e
}

// search finds where the replica diverges from a log that has read up to next. The replica acts as
// the leader, and current is its epoch.
func (r *replica) search(known []record.Epoch, next int, current int32) *divergenceSearch {
	s := newDivergenceSearch(known, int64(next), r.epochs[0].From)
	for !s.done {
		s.answer(r.endOf(s.known[s.current].Epoch, current))
	}
	return s
}

// follow copies a leader's log as followers do: it truncates where the logs diverge, and copies
// the rest.
func (r *replica) follow(l *replica) {
	n := common(r.entries, l.entries)
	r.entries = append(r.entries[:n:n], l.entries[n:]...)
	r.epochs = slices.Clone(l.epochs)
}

func common(a, b []entry) int {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// TestWhereHistoriesPart plays clean and unclean elections. After each, the reader must resume
// where the new leader's log diverges from the records that it has read.
func TestWhereHistoriesPart(t *testing.T) {
	for seed := range uint64(3000) {
		rng := rand.New(rand.NewPCG(seed, 7))
		replicas := make([]replica, 3)
		id, epoch, now := 0, int32(0), 0
		replicas[0].lead(0)
		var read []entry
		// Like the log, keep one epoch per change among the records that were read.
		var known []record.Epoch
		for range 12 {
			for range rng.IntN(6) {
				replicas[now].entries = append(replicas[now].entries, entry{epoch, id})
				id++
			}
			for i := range replicas {
				if i != now && rng.IntN(3) > 0 {
					replicas[i].follow(&replicas[now])
				}
			}
			for upTo := len(read) + rng.IntN(len(replicas[now].entries)-len(read)+1); len(read) < upTo; {
				e := replicas[now].entries[len(read)]
				if len(known) == 0 || known[len(known)-1].Epoch < e.epoch {
					known = append(known, record.Epoch{Epoch: e.epoch, From: int64(len(read))})
				}
				read = append(read, e)
			}
			// A lagging replica may lead: an unclean election.
			now, epoch = rng.IntN(3), epoch+1+int32(rng.IntN(2))
			replicas[now].lead(epoch)

			want := common(read, replicas[now].entries)
			if n := len(read); n > 0 {
				last := read[n-1].epoch
				if got := replicas[now].endOf(last, epoch).Diverged(last, int64(n)); got != (want < n) {
					t.Fatalf("seed %d: a session finds diverged = %v; read %v, the leader has %+v", seed, got, read, replicas[now])
				}
			}
			if s := replicas[now].search(known, len(read), epoch); s.end != int64(want) {
				t.Fatalf("seed %d: the histories part at %d, found %d; read %v, known %v, the leader has %+v", seed, want, s.end, read, known, replicas[now])
			}
			// A log may know only the newest epochs, and only the end of the oldest of those.
			if len(known) > 0 {
				from := rng.Int64N(int64(len(read)))
				late := slices.DeleteFunc(slices.Clone(known), func(e record.Epoch) bool { return e.From <= from })
				late = slices.Insert(late, 0, record.Epoch{Epoch: read[from].epoch, From: from})
				s := replicas[now].search(late, len(read), epoch)
				if s.end < int64(want) || (s.end > int64(want) && s.doubt == "") {
					t.Fatalf("seed %d: the histories part at %d, found %d; read %v, known %v, the leader has %+v", seed, want, s.end, read, late, replicas[now])
				}
			}
			read = read[:want]
			known = slices.DeleteFunc(known, func(e record.Epoch) bool { return e.From >= int64(want) })
		}
	}
}

// TestHistoriesThatKafkaForgot covers disks restored from a copy, and recreated topics without
// ids. Epochs restart there, so equal numbers mean different epochs.
func TestHistoriesThatKafkaForgot(t *testing.T) {
	epochs := epochsFrom
	log := func(end int, pairs ...int64) *replica {
		return &replica{entries: make([]entry, end), epochs: epochs(pairs...)}
	}
	for name, c := range map[string]struct {
		known []record.Epoch
		next  int
		kafka *replica
		want  int64
	}{
		"nothing is known":                           {nil, 100, log(50, 0, 0), 100},
		"the same":                                   {epochs(0, 0, 3, 50), 100, log(120, 0, 0, 3, 50), 100},
		"a copy from before an election":             {epochs(0, 0, 3, 50, 9, 100), 150, log(100, 0, 0, 3, 50), 100},
		"a copy, and an election of the same number": {epochs(0, 0, 2, 100), 150, log(120, 0, 0, 2, 100), 100},
		"a copy, and fewer elections since":          {epochs(0, 0, 9, 100), 150, log(200, 0, 0, 4, 100), 100},
		"made again, shorter":                        {epochs(0, 0), 100, log(20, 0, 0), 0},
		"old records have expired":                   {epochs(2, 40, 3, 50), 100, log(120, 7, 110), 100},
		"a copy from before the first known epoch":   {epochs(3, 1000), 1100, log(1200, 2, 0, 4, 500), 500},
		"made again, after a late start":             {epochs(0, 1000), 1100, log(20, 0, 0), 0},
		"made again, with a lower epoch":             {epochs(3, 1000), 1100, log(2000, 0, 0), 0},
		"a late start, and nothing lost":             {epochs(3, 1000), 1100, log(1200, 2, 0, 3, 500, 4, 1100), 1100},
	} {
		t.Run(name, func(t *testing.T) {
			s := c.kafka.search(c.known, c.next, c.kafka.epochs[len(c.kafka.epochs)-1].Epoch)
			if s.end != c.want {
				t.Errorf("goes on at %d, want %d", s.end, c.want)
			}
		})
	}
}

// TestSkipsAndElections reads some records and skips others. A clean election must not rewind.
// An unclean one must not pass over a new record, and must not repeat one that was read.
func TestSkipsAndElections(t *testing.T) {
	for seed := range uint64(1000) {
		rng := rand.New(rand.NewPCG(seed, 8))
		var old replica
		epoch := int32(-1)
		for range 1 + rng.IntN(6) {
			epoch += 1 + rng.Int32N(2)
			old.lead(epoch)
			for range rng.IntN(4) {
				old.entries = append(old.entries, entry{epoch, len(old.entries)})
			}
		}
		if len(old.entries) == 0 {
			continue
		}
		next := 1 + rng.IntN(len(old.entries))
		b := epochBisection{next: int64(next), high: epoch}
		for b.low < b.high {
			b.answer(old.endOf(b.middle(), epoch))
		}
		if want := old.entries[next-1].epoch; b.low != want {
			t.Fatalf("seed %d: offset %d has epoch %d, found %d", seed, next-1, want, b.low)
		}
		read := rng.IntN(next)
		known := epochsOf(append(slices.Clone(old.entries[:read]), entry{epoch: b.low}))
		for kept := range len(old.entries) + 1 {
			// A follower learns epochs only from records.
			now := replica{entries: old.entries[:kept], epochs: epochsOf(old.entries[:kept])}
			now.lead(epoch + 1)
			if end := int(now.search(known, next, epoch+1).end); end > kept || end < min(kept, read) || (kept >= next && end != next) {
				t.Fatalf("seed %d: read %d, skipped to %d, Kafka kept %d of %+v; goes on at %d", seed, read, next, kept, old, end)
			}
		}
	}
}

func epochsOf(entries []entry) (known []record.Epoch) {
	for i, e := range entries {
		if i == 0 || entries[i-1].epoch != e.epoch {
			known = append(known, record.Epoch{Epoch: e.epoch, From: int64(i)})
		}
	}
	return known
}
