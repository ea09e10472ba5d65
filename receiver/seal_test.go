package receiver

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
	"forebay/internal/test/await"
)

// TestBlocksThatAReaderTakes: runs are split into blocks, in order, so that no body and no summary
// exceeds a reader's limits.
func TestBlocksThatAReaderTakes(t *testing.T) {
	run := func(topic string, partition int32, size int) *record.Buffer {
		var r record.Buffer
		r.Reset(topic, record.TopicID{}, partition, 0)
		if size > 0 {
			if err := r.Append(&record.Record{Value: make([]byte, size)}); err != nil {
				t.Fatal(err)
			}
		}
		return &r
	}
	for name, c := range map[string]struct {
		sizes         []int
		body, summary int
		want          []int // runs per block
	}{
		"none":                    {nil, 100, 1000, nil},
		"all in one":              {[]int{10, 20, 30}, 100, 1000, []int{3}},
		"empty ones cost nothing": {[]int{0, 90, 0, 0}, 100, 1000, []int{4}},
		"empty, then too much":    {[]int{0, 200, 1}, 100, 1000, []int{2, 1}},
		"bodies":                  {[]int{60, 60, 10, 60}, 100, 1000, []int{1, 2, 1}},
		"one that fills it":       {[]int{10, 93, 10}, 100, 1000, []int{1, 1, 1}},
		"summaries":               {[]int{1, 1, 1, 1, 1}, 1000, 2 * (spanBytes + 1), []int{2, 2, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			var runs []*record.Buffer
			for i, size := range c.sizes {
				runs = append(runs, run("t", int32(i), size))
			}
			var got []int
			rest := runs
			for len(rest) > 0 {
				n := runsPerBlock(rest, c.body, c.summary)
				got = append(got, n)
				rest = rest[n:]
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// TestVeryManyPartitionsInOneBlock: the summary of 20,000 partitions is too large for one block.
func TestVeryManyPartitionsInOneBlock(t *testing.T) {
	var runs []*record.Buffer
	for i := range 20_000 {
		var r record.Buffer
		r.Reset(fmt.Sprintf("a topic whose name is of some length %08d", i), record.TopicID{}, 1<<30, 1<<60)
		if err := r.Append(&record.Record{Offset: 1<<60 + 1, Value: []byte("v")}); err != nil {
			t.Fatal(err)
		}
		runs = append(runs, &r)
	}
	codec, records := record.NewSealer(record.None), int64(0)
	for len(runs) > 0 {
		n := runsPerBlock(runs, record.MaxBody, maxSummary)
		for _, part := range record.Split(codec.Seal(runs[:n], nil)) {
			sum, err := record.ParseSummary(part)
			if err != nil {
				t.Fatal(err)
			}
			if sum.Part == max(0, sum.Parts-1) {
				records += sum.Records
			}
		}
		runs = runs[n:]
	}
	if records != 20_000 {
		t.Errorf("%d records", records)
	}
}

// TestBuffersOfRunsAreUsedAgain also covers the large buffer that fills while the log is busy. The
// total size of the kept buffers is bounded.
func TestBuffersOfRunsAreUsedAgain(t *testing.T) {
	const block = 1 << 20
	r, err := New(Config{Brokers: []string{"x"}, Group: "g", Topics: []string{"a"}, BlockBytes: block}, swallow{newMemLog(t)})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ runs, size, least, most int }{
		{1, maxUnsealedBlocks*block + block/2, 1, 1},
		{1, 10 * block, 0, 0},
		{2 * spareBlocks, block, 1, spareBlocks},
		{1000, minShare / 2, 1000, 1000},
	} {
		s := newSession(t.Context(), r, nil, nil, &plan{})
		runs := make([]*record.Buffer, c.runs)
		for i := range runs {
			runs[i] = s.spares.get()
			runs[i].Reset("a", record.TopicID{}, int32(i), 0)
			if err := runs[i].Append(&record.Record{Value: make([]byte, c.size)}); err != nil {
				t.Fatal(err)
			}
		}
		if err := newSealer(s).append(t.Context(), runs); err != nil {
			t.Fatal(err)
		}
		if got := len(s.spares.runs); got < c.least || got > c.most {
			t.Errorf("%+v: %d buffers are kept", c, got)
		}
	}
}

// TestAHugeRecordBeginsItsRun: the record fits a block alone, but might not fit after other
// records.
func TestAHugeRecordBeginsItsRun(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	recs := numbered("a", 1, 0, 40)
	recs[20].Headers = []kgo.RecordHeader{{Key: "h", Value: make([]byte, 5000)}}
	b.produce(recs...)
	l := newMemLog(t)
	cfg := b.config("a")
	cfg.BlockInterval = 50 * time.Millisecond
	r, err := New(cfg, l)
	if err != nil {
		t.Fatal(err)
	}
	r.huge = 4000
	serve(t, r)
	l.await("all", func() bool { return l.total() == 40 })
	onceInOrder(t, l, "a", 40)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.spans {
		if s.First < 20 && s.Last >= 20 {
			t.Errorf("the huge record came behind others, in offsets %d to %d", s.First, s.Last)
		}
	}
}

// TestAnIdleLogIsNotWaitedFor: BlockInterval applies only while the log is busy. Waiting records
// are sealed as soon as no block is in flight.
func TestAnIdleLogIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	l := newMemLog(t)
	cfg := b.config("a")
	cfg.BlockInterval = time.Hour
	r := start(t, cfg, l)
	b.produce(numbered("a", 1, 0, 10)...)
	l.await("what came to an idle log", func() bool { return l.total() == 10 })

	gate := make(chan struct{})
	l.set(func() { l.gate = gate })
	b.produce(numbered("a", 1, 10, 1)...)
	await.That(t, "a block in flight", func() bool { return !r.inFlight.none() })
	b.produce(numbered("a", 1, 11, 5)...)
	l.set(func() { l.gate = nil })
	close(gate)
	l.await("what came to a busy log", func() bool { return l.total() == 16 })
	onceInOrder(t, l, "a", 16)
}
