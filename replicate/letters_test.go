package replicate

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// wantLetters checks a batch's letters for a sink. Each item of want is a letter's offset,
// followed by the sinks that refused it.
func (l *lane) wantLetters(seq uint64, sink string, want ...string) {
	l.t.Helper()
	var got []string
	l.must(l.term.ReadLetters(l.t.Context(), seq, sink, func(rec *record.Record) error {
		if !bytes.Equal(rec.Value, payload(rec.Offset, len(rec.Value))) || string(rec.Key) != "k" {
			return fmt.Errorf("offset %d is not as it was", rec.Offset)
		}
		text := fmt.Sprint(rec.Offset)
		for _, h := range rec.Headers {
			if string(h.Key) == record.HeaderErrorSink {
				text += " " + string(h.Value)
			}
		}
		got = append(got, text)
		return nil
	}))
	if diff := cmp.Diff(want, got); diff != "" {
		l.t.Errorf("letters of batch %d for %s (-want +got):\n%s", seq, sink, diff)
	}
}

func (l *lane) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// TestLettersThroughARestartAtEachStep follows a small and a large record: sent, sent on, parked,
// copied, redriven, dropped. The lane restarts before one step, which then runs twice.
func TestLettersThroughARestartAtEachStep(t *testing.T) {
	t.Parallel()
	ctx, both := t.Context(), []record.Refusal{refusal(10), refusal(3)}
	cut := func(seq uint64) func(*lane) {
		return func(l *lane) {
			if l.LastSeq() < seq {
				l.cut()
			}
		}
	}
	reach := func(seq uint64, sinks ...string) func(*lane) {
		return func(l *lane) {
			for _, name := range sinks {
				for k, _ := l.Sink(name); k.Cursor < seq; k, _ = l.Sink(name) {
					l.done(name, k.Cursor)
				}
			}
		}
	}
	steps := []func(*lane){
		func(l *lane) { l.must(l.term.Send(ctx, "a", 1, "b", both)) },
		cut(2), reach(2, "b"),
		func(l *lane) {
			l.wantLetters(2, "b", "3 a", "10 a")
			l.must(l.term.Send(ctx, "b", 2, "c", both))
		},
		cut(3), reach(3, "c"),
		func(l *lane) { l.must(l.term.Refuse(ctx, "c", 3, false, both)) },
		reach(4, "a", "b", "c"),
		func(l *lane) { l.must(l.term.copyAll(l.Parked()[1:])) },
		func(l *lane) {
			_, err := l.term.Redrive(ctx, []uint64{2, 1, 2})
			l.must(err)
		},
		cut(4),
		func(l *lane) { _ = l.term.propose(ctx, state.Release{Term: l.term.number, Seq: 3}) },
		func(l *lane) { l.must(l.term.Refuse(ctx, "c", 4, true, both[:1])) },
	}
	for crash := range steps {
		cfg := testConfig(t, t.TempDir(), newMemStore())
		cfg.ParkedMaxBytes, cfg.SnapshotEntries = 10<<20, 5
		l := start(t, cfg)
		l.bases("a")
		for _, name := range []string{"a", "b", "c"} {
			l.addSink(name)
		}
		l.mustAppend(seal(t, "a", 0, 10, 10))
		l.mustAppend(seal(t, "a", 10, 1, 1<<20+1))
		l.cut()
		for i, step := range steps {
			step(l)
			if i == crash {
				l.stop()
				l = start(t, cfg)
				step(l)
			}
		}
		l.wantLetters(4, "c", "3 a b", "10 a b")
		l.wantLetters(4, "b")
		if c, _ := l.Sink("c"); c.Parked != 2 || c.Redriven != 2 || c.Dropped != 1 || l.ParkedBytes() != 0 || l.Open().Records != 0 || l.FirstSeq() != 4 {
			t.Errorf("a restart after step %d leaves %+v and %+v", crash, c, l.Open())
		}
		l.stop()
	}
}

func TestLettersWaitForTheUpgrade(t *testing.T) {
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.Readable = state.Version(2).Allows
	l, ctx := start(t, cfg), t.Context()
	l.bases("a")
	l.addSink("a")
	l.addSink("b")
	l.mustAppend(seal(t, "a", 0, 10, 10))
	n, refusals := l.cut(), []record.Refusal{refusal(1), refusal(2)}
	if err := l.term.Send(ctx, "a", n, "b", refusals); !errors.Is(err, state.ErrTooNew) {
		t.Errorf("a letter gave %v", err)
	}
	l.must(l.term.Refuse(ctx, "a", n, false, refusals))
	l.must(l.term.Unpark(ctx, "a", n, []uint64{2}))
	l.done("a", n)
	if redriven, err := l.term.Redrive(ctx, []uint64{1}); redriven != 0 || !errors.Is(err, state.ErrTooNew) || len(l.Parked()) != 1 {
		t.Errorf("a redrive gave %d, %v, and leaves %v", redriven, err, l.Parked())
	}
}
