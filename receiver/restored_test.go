package receiver

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"forebay/internal/record"
)

// restore is a Kafka and its restored copy, both in leader epoch 0. They share the first 10
// records of a/0, and all of a/1. Then the original has 5 records, and the copy has 10 others.
type restore struct {
	original, restored *broker
	line               redirect
	cfg                Config
	log                *memLog
}

// timed gives each record its number as its time, in seconds.
func timed(partition int32, from, n int) []*kgo.Record {
	recs := numbered("a", 1, from, n)
	for i, rec := range recs {
		rec.Partition, rec.Timestamp = partition, time.Unix(int64(from+i), 0)
	}
	return recs
}

// newRestore returns when a receiver has read the original.
func newRestore(t *testing.T) (*restore, *running) {
	t.Helper()
	kafka := func(from, n int) *broker {
		b := newCluster(t, kfake.SeedTopics(2, "a"), kfake.MaxVersions(kversion.V2_7_0()),
			kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0", "message.max.bytes": "67108864"}))
		b.produce(timed(0, 0, 10)...)
		b.produce(timed(1, 50, 3)...)
		b.produce(timed(0, from, n)...)
		return b
	}
	x := &restore{original: kafka(10, 5), restored: kafka(100, 10), log: newMemLog(t)}
	x.line.point(x.original)
	x.cfg = x.original.config("a")
	x.cfg.Dial = x.line.dial
	r := start(t, x.cfg, x.log)
	x.awaitNext(0, 15)
	x.awaitNext(1, 3)
	return x, r
}

func (x *restore) awaitNext(partition int32, next int64) {
	x.log.t.Helper()
	x.log.await("the records", func() bool { return x.log.positions[partKey("a", partition)].Next == next })
}

// awaitDiverged fails if a/0 goes on instead.
func (r *running) awaitDiverged() PartitionStatus {
	r.t.Helper()
	return r.awaitStatus("the partition to wait", func(s Status) bool {
		p := s.partition("a", 0)
		if p.Next > 15 {
			r.t.Fatalf("reading went on to offset %d, past five new records", p.Next)
		}
		return p.State == StateDiverged
	}).partition("a", 0)
}

func TestARestoredKafkaWithEqualEpochsIsNoticed(t *testing.T) {
	t.Parallel()
	x, r := newRestore(t)
	x.line.point(x.restored)
	detail := r.awaitDiverged().Detail
	for _, want := range []string{"restored", "offset 14", "`forebay offsets set a --partition 0 --to TIME`", "--to 15`"} {
		if !strings.Contains(detail, want) {
			t.Errorf("%q lacks %q", detail, want)
		}
	}
	x.restored.produce(timed(1, 53, 1)...)
	x.awaitNext(1, 4)
	if _, err := r.Move(t.Context(), MoveOrder{Topic: "a", Partitions: []int32{0}, To: Target{-1, 10_000}}); err != nil {
		t.Fatal(err)
	}
	x.log.awaitRewind(10, 20)
	r.awaitPartition("a", 0, StateConsuming, "", 20)
}

// restart stops a receiver, and starts another on its log and the given Kafka.
func (x *restore) restart(r *running, b *broker) *running {
	r.t.Helper()
	if err := r.stop(); err != nil {
		r.t.Fatal(err)
	}
	x.line.point(b)
	return start(r.t, x.cfg, x.log)
}

func TestADivergedPartitionGoesOnAtTheSameOffset(t *testing.T) {
	t.Parallel()
	x, r := newRestore(t)
	r = x.restart(r, x.restored)
	r.awaitDiverged()
	if _, err := r.Skip(t.Context(), "a", 0); !errors.Is(err, ErrNotOutOfRange) || !strings.Contains(err.Error(), "offsets set") {
		t.Errorf("a skip answers %v", err)
	}
	x.log.hold("the test") // so the decision must outlast the restart
	if _, err := r.Move(t.Context(), MoveOrder{Topic: "a", Partitions: []int32{0}, To: Target{offset: 15}}); err != nil {
		t.Fatal(err)
	}
	if s := r.Status(); !s.hasNote("before that offset will not be consumed") || s.partition("a", 0).State == StateDiverged {
		t.Errorf("status %+v", s)
	}
	x.restart(r, x.restored)
	x.log.hold("")
	x.awaitNext(0, 20)
	onceInOrder(t, x.log, "a", 23)
}

func TestADivergedPartitionGoesOnWhenTheRightKafkaIsBack(t *testing.T) {
	t.Parallel()
	x, r := newRestore(t)
	x.line.point(x.restored)
	r.awaitDiverged()
	x.original.produce(timed(0, 15, 2)...)
	x.line.point(x.original)
	_, s := r.current()
	r.rejoin(s, "the test does not wait for divergedRetry")
	x.awaitNext(0, 17)
	r.awaitPartition("a", 0, StateConsuming, "", 17)
	onceInOrder(t, x.log, "a", 20)
}

// The group's session lasts, as it does when the restored Kafka still knows the member.
func TestARestoreIsNoticedWithinASession(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*restore){
		"a new connection": func(x *restore) { x.line.point(x.original) },
		"a new leader":     func(x *restore) { x.original.k.ShufflePartitionLeaders() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := &restore{original: newBroker(t, 1, "a"), log: newMemLog(t)}
			x.log.tooNew = record.ErrTooNew // the claim's own memory is enough
			x.line.point(x.original)
			cfg := x.original.config("a")
			cfg.Dial = x.line.dial
			r := start(t, cfg, x.log)
			x.original.produce(timed(0, 0, 15)...)
			x.awaitNext(0, 15)
			if last := x.log.Fingerprint("a", 0); last.Known() {
				t.Errorf("a log that takes no fingerprints has %+v", last)
			}
			// The batch must end where the partition ends. A fetch beyond that would end the session.
			x.original.serveAsStored([][]byte{plainBatch(15, 10)}, 15)
			event(x)
			r.awaitDiverged()
		})
	}
}

func TestAPartitionWaitsAloneForItsComparison(t *testing.T) {
	t.Parallel()
	x, r := newRestore(t)
	fault := x.restored.k.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "a", Partitions: []int32{0}, Count: -1})
	r = x.restart(r, x.restored)
	x.restored.produce(timed(1, 53, 1)...)
	x.awaitNext(1, 4)
	r.awaitPartition("a", 0, StateFailing, "offset 14", 20)
	fault.Remove()
	r.awaitDiverged()
}

func TestReadingGoesOnAfterTheLastRecord(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*restore){
		"is as usual": func(x *restore) { x.original.produce(timed(0, 15, 1)...) },
		"has expired": func(x *restore) {
			x.original.produce(timed(0, 15, 1)...)
			x.awaitNext(0, 16)
			x.original.deleteBelow(16)
		},
		"is larger than a fetch": func(x *restore) {
			value := make([]byte, 5<<20)
			_, _ = rand.NewChaCha8([32]byte{}).Read(value)
			x.original.produce(&kgo.Record{Topic: "a", Value: value})
		},
		"was written without a fingerprint": func(x *restore) {
			x.log.set(func() { x.log.tooNew = record.ErrTooNew })
			x.original.produce(timed(0, 15, 1)...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x, r := newRestore(t)
			change(x)
			x.awaitNext(0, 16)
			r = x.restart(r, x.original)
			x.original.produce(timed(0, 16, 1)...)
			x.awaitNext(0, 17)
			if notes := r.Status().Notes; len(notes) > 0 {
				t.Errorf("notes %+v", notes)
			}
		})
	}
}

// Random partitions have all formats and codecs, transactions, and the holes of compaction.
func TestOnlyARecordOrAMarkerDiffers(t *testing.T) {
	t.Parallel()
	c, ctx := loneClaim(t)
	for seed := range uint64(30) {
		m := newModelPartition(rand.New(rand.NewPCG(seed, 0)))
		want := map[int64]verdict{}
		for _, offset := range m.visible(0, false) {
			want[offset] = recordOther
		}
		var set []byte
		for _, b := range m.batches {
			set = append(set, b.wire...)
			if b.Attributes&attrControl != 0 {
				want[b.FirstOffset] = recordOther
			}
		}
		for offset := range m.high {
			if got, err := c.lookUp(ctx, set, record.Fingerprint{Offset: offset, Hash: 1}); got != want[offset] || err != nil {
				t.Fatalf("seed %d, offset %d: verdict %d, want %d; error %v", seed, offset, got, want[offset], err)
			}
		}
	}
}
