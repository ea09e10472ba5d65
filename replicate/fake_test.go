package replicate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"forebay/internal/record"
	"forebay/internal/test/await"
)

// TestMain checks for leaked goroutines, except two that Raft cannot end. See
// TestAHandOverThatRaftNeverFinishes.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/hashicorp/raft.(*Raft).leadershipTransfer"),
		goleak.IgnoreTopFunction("github.com/hashicorp/raft.(*Raft).leaderLoop.func2"))
}

// lane is a lane under test, with its term.
type lane struct {
	*Lane
	t     *testing.T
	term  *Term
	terms chan *Term
	stop  func()
}

// patience bounds every wait of these tests. It catches hangs, and is long enough for a busy
// machine.
const patience = time.Minute

func testConfig(t *testing.T, dir string, store Store) Config {
	t.Helper()
	return Config{
		NodeID: "n1", Gateway: "forebay", Lanes: 1, Dir: dir, Store: store,
		ParkedMaxBytes: 1 << 20, Retention: time.Hour,
		Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
}

// start opens a lane and waits until it leads. It is closed with the test.
func start(t *testing.T, cfg Config) *lane {
	t.Helper()
	l := launch(t, cfg)
	l.term = l.nextTerm()
	return l
}

// launch opens a lane that may lead: its terms come on a channel.
func launch(t *testing.T, cfg Config) *lane {
	t.Helper()
	opened, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	l := &lane{Lane: opened, t: t, terms: make(chan *Term, 16)}
	ctx, cancel := context.WithCancel(context.Background())
	led := make(chan error, 1)
	go func() {
		led <- opened.Lead(ctx, func(ctx context.Context, term *Term) {
			l.terms <- term
			<-ctx.Done()
		})
	}()
	l.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-led; !errors.Is(err, context.Canceled) && !errors.Is(err, ErrClosed) {
			t.Errorf("Lead returned %v", err)
		}
		if err := opened.Close(context.Background()); err != nil {
			t.Errorf("closing: %v", err)
		}
	})
	t.Cleanup(l.stop)
	return l
}

func (l *lane) nextTerm() *Term {
	l.t.Helper()
	select {
	case term := <-l.terms:
		return term
	case <-time.After(patience):
		l.t.Fatalf("no lead within %s", patience)
		return nil
	}
}

var topicA = record.TopicID{1}

// seal makes a block of n records from base on, each with a value of size bytes.
func seal(t *testing.T, topic string, base int64, n, size int) []byte {
	t.Helper()
	var run record.Buffer
	run.Reset(topic, topicA, 0, base)
	for i := range n {
		rec := record.Record{Topic: topic, Offset: base + int64(i), Timestamp: 1, Key: []byte("k"), Value: payload(base+int64(i), size)}
		if err := run.Append(&rec); err != nil {
			t.Fatal(err)
		}
	}
	return record.NewSealer(record.None).Seal([]*record.Buffer{&run}, nil)
}

// payload returns an incompressible value that is derived from the offset.
func payload(offset int64, size int) []byte {
	v := make([]byte, size)
	x := uint64(offset)*0x9e3779b97f4a7c15 + 1
	for i := range v {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
		v[i] = byte(x)
	}
	return v
}

func (l *lane) bases(topics ...string) {
	l.t.Helper()
	var bases []record.Base
	for _, topic := range topics {
		bases = append(bases, record.Base{Topic: topic, TopicID: topicA})
	}
	if err := l.term.SetBases(l.t.Context(), bases); err != nil {
		l.t.Fatal(err)
	}
}

// append hands over a block and waits for its outcome.
func (l *lane) append(block []byte) error {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), patience) // intake may be held
	defer cancel()
	outcomes := make(chan error, 1)
	if err := l.term.Append(ctx, block, func(err error) { outcomes <- err }); err != nil {
		return err
	}
	return <-outcomes
}

func (l *lane) mustAppend(block []byte) {
	l.t.Helper()
	if err := l.append(block); err != nil {
		l.t.Fatal(err)
	}
}

// cut ends the open batch and returns its number.
func (l *lane) cut() uint64 {
	l.t.Helper()
	seq := l.LastSeq() + 1
	if err := l.term.Cut(l.t.Context(), seq, time.Now().UnixMilli()); err != nil {
		l.t.Fatal(err)
	}
	return seq
}

func (l *lane) done(sink string, seq uint64) {
	l.t.Helper()
	if err := l.term.Done(l.t.Context(), record.Done{Sink: sink, Seq: seq, Attempts: 1}); err != nil {
		l.t.Fatal(err)
	}
}

func (l *lane) next(topic string) int64 {
	p, _ := l.Position(topic, 0)
	return p.Next
}

// offsets reads a batch and checks each record's value.
func (l *lane) offsets(seq uint64) ([]int64, error) {
	l.t.Helper()
	var got []int64
	err := l.ReadBatch(l.t.Context(), seq, nil, func(rec *record.Record) error {
		if !bytes.Equal(rec.Value, payload(rec.Offset, len(rec.Value))) {
			return fmt.Errorf("offset %d has another record's value", rec.Offset)
		}
		got = append(got, rec.Offset)
		return nil
	})
	return got, err
}

func (l *lane) mustOffsets(seq uint64) []int64 {
	l.t.Helper()
	got, err := l.offsets(seq)
	if err != nil {
		l.t.Fatal(err)
	}
	return got
}

// eventually polls until ok returns true. It fails the test on a timeout.
func (l *lane) eventually(what string, ok func() bool) {
	l.t.Helper()
	await.That(l.t, what, ok)
}

func seq(from, n int64) []int64 {
	var out []int64
	for i := range n {
		out = append(out, from+i)
	}
	return out
}
