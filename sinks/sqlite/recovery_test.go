package sqlite

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"forebay/sinks"
)

// fill opens the totals, and delivers and prunes three batches from the cursor on.
func fill(t *testing.T, path string, id sinks.Identity) {
	t.Helper()
	s := newSink(t, totals(t, path))
	open(t, s, id)
	for next := id.Next; next.Seq < id.Next.Seq+3; {
		b := batch(id.Term, next.Seq, lines(0, "a|1")...)
		b.ID.Lane, b.LogID, b.Positions = id.Lane, id.LogID, func() string { return "filled" }
		deliver(t, s, b)
		next.Seq++
		if err := s.Advanced(t.Context(), next, next); err != nil {
			t.Fatal(err)
		}
	}
	if err := closeAndWait(s); err != nil {
		t.Fatal(err)
	}
}

func hasMarks(t *testing.T, path string, want ...sinks.Mark) {
	t.Helper()
	if got, err := newSink(t, totals(t, path)).Marks(t.Context()); err != nil || !slices.Equal(got, want) {
		t.Fatalf("the marks are %+v (%v), want %+v", got, err, want)
	}
}

func TestANewSinkTakesTheNameOfADroppedTable(t *testing.T) {
	for name, change := range map[string]func(*sinks.Identity){
		"from the oldest": func(*sinks.Identity) {},
		"from the newest": func(id *sinks.Identity) { id.Next.Seq = 9 },
		"another name":    func(id *sinks.Identity) { id.Sink = "other" },
		"another log":     func(id *sinks.Identity) { id.LogID = "log-b" },
	} {
		t.Run(name, func(t *testing.T) {
			path, id := dbPath(t), identity(1, 1)
			for range 2 {
				run(t, path, `DROP TABLE IF EXISTS pages`)
				if _, err := newSink(t, totals(t, path)).Claim(t.Context()); !errors.Is(err, sinks.ErrAbsent) {
					t.Fatalf("the owner of no table: got %v, want %v", err, sinks.ErrAbsent)
				}
				for lane := range uint32(2) {
					id.New, id.Lane, id.Next.Lane = true, lane, lane
					fill(t, path, id)
				}
				expect(t, path, `SELECT score, (SELECT count(*) FROM forebay_lanes) FROM pages`, "6|2")
				change(&id)
			}
		})
	}
}

func TestANewSinkLeavesOtherMarksAlone(t *testing.T) {
	path, id := dbPath(t), identity(1, 1)
	fill(t, path, id)
	id.New = true
	err := newSink(t, totals(t, path)).Open(t.Context(), id)
	if !errors.Is(err, sinks.ErrAhead) || !strings.Contains(err.Error(), `startFrom = "newest"`) {
		t.Errorf("the table is still there: got %v, want the way to go on", err)
	}
	run(t, path, `DROP TABLE pages`)
	id.Gateway = "other"
	if err := newSink(t, totals(t, path)).Open(t.Context(), id); !errors.Is(err, sinks.ErrForeign) {
		t.Errorf("another gateway: got %v, want %v", err, sinks.ErrForeign)
	}
	expect(t, path, `SELECT had FROM forebay_lanes`, "3")
}

func TestForgettingReachesBelowThePrunedLedger(t *testing.T) {
	path, id := dbPath(t), identity(1, 1)
	fill(t, path, id)
	id.Forget, id.Held, id.Newest.Seq = true, 4, 2
	if err := newSink(t, totals(t, path)).Open(t.Context(), id); !errors.Is(err, sinks.ErrAhead) {
		t.Errorf("a log that has not cut batch 3: got %v, want %v", err, sinks.ErrAhead)
	}
	hasMarks(t, path, sinks.Mark{Term: 1, Next: 4, Positions: "filled"})
	id.Newest.Seq = 3
	fill(t, path, id)
	expect(t, path, `SELECT score FROM pages`, "6")
}

func TestFencingADatabaseOf02(t *testing.T) {
	path := dbPath(t)
	run(t, path, of02...)
	hasMarks(t, path, sinks.Mark{Term: 7, Next: 6})
	s, id := newSink(t, totals(t, path)), identity(9, 0)
	for id.Lane = range uint32(2) {
		if _, err := s.Fence(t.Context(), id); err != nil {
			t.Fatal(err)
		}
	}
	hasMarks(t, path, sinks.Mark{Term: 9, Next: 6}, sinks.Mark{Lane: 1, Term: 9, Next: 1})
}
