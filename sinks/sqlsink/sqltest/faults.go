package sqltest

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// Temporary expects an error after which the batch comes again.
func Temporary(t testing.TB, err error) {
	t.Helper()
	if err == nil || sinks.IsPermanent(err) {
		t.Fatalf("got %v, want a temporary error", err)
	}
}

// OnCommit has the proxy call rule for the next COMMIT.
func OnCommit(p *testserver.Proxy, rule func(context.Context) testserver.Verdict) {
	var seen atomic.Bool
	p.Judge(func(ctx context.Context, sent []byte) testserver.Verdict {
		if bytes.HasSuffix(bytes.TrimRight(sent, "\x00"), []byte("COMMIT")) && !seen.Swap(true) {
			return rule(ctx)
		}
		return testserver.Pass
	})
}

// Await waits until a query gives a row.
func (d *DB) Await(t testing.TB, query string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	defer cancel()
	await.Success(t, "a row for "+query, func() error { return d.SQL.QueryRowContext(ctx, query).Scan(new(any)) })
}

// Start delivers one line in the background.
func Start(ctx context.Context, sink sinks.Sink, term, seq uint64, line string) <-chan error {
	done := make(chan error, 1)
	go func() { done <- sink.Deliver(ctx, sinktest.NewBatch(term, seq, Lines(line)), sinktest.Accept) }()
	return done
}

func network(t *testing.T, d *DB) {
	p := d.Proxy(t)
	sink := d.Totals(t)
	p.Refuse(true)
	Temporary(t, sink.Open(t.Context(), Identity(1, 1)))
	p.Refuse(false)
	Open(t, sink, 1, 1)

	// The connection is cut while the rows are being sent.
	p.Judge(func(_ context.Context, sent []byte) testserver.Verdict {
		if bytes.Contains(sent, []byte("middle")) {
			return testserver.Cut
		}
		return testserver.Pass
	})
	// The word appears twice, because one occurrence may be split across two reads of the proxy.
	recs := Lines(append(slices.Repeat([]string{"a|1"}, 17_000), "middle middle|1")...)
	Temporary(t, sink.Deliver(t.Context(), sinktest.NewBatch(1, 1, recs), sinktest.Accept))
	p.Judge(nil)
	Deliver(t, sink, 1, 1, Lines("a|1"))

	// The attempt times out after its commit took effect.
	lose := func(context.Context) testserver.Verdict { return testserver.LoseAnswers }
	OnCommit(p, lose)
	ctx, cancel := context.WithCancel(t.Context())
	done := Start(ctx, sink, 1, 2, "a|10")
	d.Await(t, "SELECT 1 FROM pages WHERE score = 11")
	cancel()
	Temporary(t, <-done)
	Deliver(t, sink, 1, 2, Lines("a|10"))

	// The answer is lost with the connection. The same attempt asks the ledger.
	OnCommit(p, lose)
	done = Start(t.Context(), sink, 1, 3, "a|100")
	d.Await(t, "SELECT 1 FROM pages WHERE score = 111")
	p.CutAll()
	Must(t, <-done)

	// The commit itself is lost.
	OnCommit(p, func(context.Context) testserver.Verdict { return testserver.Cut })
	Temporary(t, <-Start(t.Context(), sink, 1, 4, "a|1000"))
	Deliver(t, sink, 1, 4, Lines("a|1000"))
	d.Expect(t, "SELECT * FROM pages", "a|1111")
}

// lateCommit delays the commit of a leader that holds all its locks, until it is deposed.
func lateCommit(t *testing.T, d *DB) {
	newer := d.Totals(t)
	p := d.Proxy(t)
	older := Open(t, d.Totals(t), 1, 1)
	held, release := make(chan struct{}), make(chan struct{})
	OnCommit(p, func(ctx context.Context) testserver.Verdict {
		close(held)
		select {
		case <-release:
		case <-ctx.Done():
		}
		return testserver.Pass
	})
	done := Start(t.Context(), older, 1, 1, "a|1")
	select {
	case <-held:
	case err := <-done:
		t.Fatal(err)
	}
	Deliver(t, Open(t, newer, 2, 1), 2, 1, Lines("a|1"))
	close(release)
	if <-done == nil {
		t.Error("the late commit of the old leader succeeded")
	}
	if err := <-Start(t.Context(), older, 1, 2, "a|1"); !errors.Is(err, sinks.ErrFenced) {
		t.Errorf("the old leader got %v, want it fenced", err)
	}
	d.Expect(t, "SELECT * FROM pages", "a|1")
}

// replaced: another address is the same destination, and another database is not.
func replaced(t *testing.T, d *DB) {
	first := Open(t, d.Totals(t), 1, 1)
	Deliver(t, first, 1, 1, Lines("a|1"))
	d.Proxy(t)
	if moved := Open(t, d.Totals(t), 2, 2); moved.Destination() != first.Destination() {
		t.Errorf("the destination changed with the address, to %s", moved.Destination())
	}
	if err := d.New(t).Totals(t).Open(t.Context(), Identity(3, 2)); !errors.Is(err, sinks.ErrAbsent) {
		t.Errorf("an empty database gave %v, want %v", err, sinks.ErrAbsent)
	}
}

func killed(t *testing.T, d *DB) {
	sink := Open(t, d.Totals(t), 1, 1)
	Deliver(t, sink, 1, 1, Lines("a|1"))
	Temporary(t, sink.Deliver(t.Context(), sinktest.NewBatch(1, 2, Lines("a|10")), func(context.Context, []record.Refusal) error {
		d.Server.Kill9()
		return nil
	}))
	d.Server.Boot()
	Deliver(t, sink, 1, 2, Lines("a|10"))
	d.Expect(t, "SELECT * FROM pages", "a|11")
}

// FullDisk needs a server with a small disk. The sink refuses no record, and goes on when there is
// room.
func (f *Flavor) FullDisk(t *testing.T) {
	d := f.New(t)
	sink := Open(t, d.Sink(t, Raw()), 1, 1)
	ballast, err := os.Create(filepath.Join(f.Server.Dir, "ballast"))
	Must(t, err)
	for block := make([]byte, 1<<20); err == nil; {
		_, err = ballast.Write(block)
	}
	recs := Lines(slices.Repeat([]string{strings.Repeat("x", 1000)}, 3000)...)
	Temporary(t, sink.Deliver(t.Context(), sinktest.NewBatch(1, 1, recs), func(context.Context, []record.Refusal) error {
		t.Error("the batch was settled on a full disk")
		return os.ErrInvalid
	}))
	Must(t, errors.Join(ballast.Close(), os.Remove(ballast.Name())))
	// A server may end on a full disk. It may still answer for a moment before it does.
	for tries := 1; ; tries++ {
		f.Server.Boot()
		if err = sink.Deliver(t.Context(), sinktest.NewBatch(1, 1, recs), sinktest.Accept); err == nil || tries == 10 {
			break
		}
		Temporary(t, err)
	}
	Must(t, err)
	d.Expect(t, "SELECT count(*) FROM raw", "3000")
}
