package node

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/sinks"
	"forebay/sinks/kinds"
)

func TestStatusSaysWhenTheRateHoldsASink(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.fileSink("slow", "maxRate = 1") + p.fileSink("fast", "maxRate = 1000000")
	all := numbers(0, 2000)
	b.produce("clicks", 0, all...)
	r := p.up()
	await.That(t, "the rate to hold the sink", func() bool { return r.sink("slow").HeldBy == "maxRate" })
	r.awaitDelivered("fast", int64(len(all)))
	r.stop()
	p.wantValues("fast", all)
	if got := len(p.values("slow")); got == len(all) {
		t.Errorf("the sink got all %d records at a rate of 1", got)
	}
}

// overlappingSink refuses every tenth offset. Nothing settles until three batches have begun.
type overlappingSink struct {
	fakeSink
	begun atomic.Int32
	three chan struct{}

	mu      sync.Mutex
	offsets []int64
}

func (*overlappingSink) OverlapsBatches() {}

func (s *overlappingSink) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if s.begun.Add(1) == 3 {
		close(s.three)
	}
	var offsets []int64
	var refused []record.Refusal
	err := b.Read(ctx, func(r *record.Record) error {
		id := (record.RecordID{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset})
		if r.Offset%10 == 0 {
			refused = append(refused, record.Refusal{RecordID: id, Reason: "a tenth"})
		} else {
			offsets = append(offsets, r.Offset)
		}
		return nil
	})
	if err != nil {
		return err
	}
	select {
	case <-s.three:
	case <-ctx.Done():
	}
	if err := settle(ctx, refused); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.offsets = append(s.offsets, offsets...)
	return nil
}

func TestConcurrencyOnTheRealLog(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.fileSink("a", `refused = "park"`)
	sink := &overlappingSink{fakeSink: fakeSink{name: "a"}, three: make(chan struct{})}
	p.machine.sink = func(string, config.Sink, io.Writer, *slog.Logger) (sinks.Sink, error) { return sink, nil }
	f := p.config()
	settings := f.Sinks["a"]
	settings.Concurrency = 3 // the kind in the file does not allow it
	f.Sinks["a"] = settings
	ctx, cancel := context.WithCancel(t.Context())
	r := &running{Node: newNode(Options{Config: f, Logger: discard(), Stdout: io.Discard}, p.machine), t: t, cancel: cancel, ended: make(chan struct{})}
	r.API = r.api()
	go func() { defer close(r.ended); r.err = r.run(ctx) }()
	t.Cleanup(func() { <-r.ended })
	r.awaitLead()
	var want []int64
	for i := range 3 {
		for offset := 10 * i; offset < 10*i+10; offset++ {
			b.produce("clicks", 0, strconv.Itoa(offset))
			want = append(want, int64(offset))
		}
		await.That(t, "a batch to begin", func() bool { return int(sink.begun.Load()) > i })
	}
	r.awaitDelivered("a", 30)
	parked := len(r.parked())
	r.stop()
	want = slices.DeleteFunc(want, func(offset int64) bool { return offset%10 == 0 })
	if !slices.Equal(sink.offsets, want) || parked != 3 {
		t.Errorf("the sink has %v, and %d records are parked", sink.offsets, parked)
	}
}

func TestKindsThatAllowOverlapBuildOverlappers(t *testing.T) {
	alone := strings.Replace(beforeSinks, "cluster.", "# cluster.", 1)
	for _, kind := range kinds.All() {
		f, err := Parse("forebay.toml", []byte(alone+kind.Example))
		if err != nil {
			t.Fatalf("%s: %v", kind.Name, err)
		}
		for name, c := range f.Sinks {
			allowed := kind.Speculates
			if settings, ok := c.Settings().(sinks.OverlapSettings); ok {
				allowed = settings.NoOverlap() == ""
			}
			sink, err := sinkbuild.Quiet(f, name)
			if err != nil || (allowed && !sink.Delivery.Overlaps) {
				t.Errorf("the configuration allows concurrency for %s, and its sink cannot overlap: %v", kind.Name, err)
			}
		}
	}
}

func TestASinkGetsARotatedSecret(t *testing.T) {
	dir := t.TempDir()
	rotate := func(password string) {
		if err := os.WriteFile(filepath.Join(dir, "password"), []byte(password), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	rotate("old")
	f, err := parseWithQueue(filepath.Join(dir, "forebay.toml"), `[sinks.q.queue]
topic = "clean"
sasl = { mechanism = "PLAIN", user = "u", password = "${file:password}" }
`)
	if err != nil {
		t.Fatal(err)
	}
	sink, err := sinkbuild.Quiet(f, "q")
	if err != nil {
		t.Fatal(err)
	}
	rotate("new")
	if q := sink.Sink.(*queueSink); q.env.Secret("sasl.password", q.settings.SASL.Password) != "new" {
		t.Error("the sink gets the old password")
	}
}
