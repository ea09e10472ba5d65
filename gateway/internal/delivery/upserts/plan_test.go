package upserts

import (
	"context"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// modelRow has for each of two columns the number of the write that has set it.
type modelRow struct {
	version readback.Version
	cells   [2]int
	deleted bool
}

type modelTable map[uint64]modelRow

func (m modelTable) apply(n int, w readback.Write, kept uint64) {
	row, exists := m[w.Exact]
	switch {
	case w.Version != "" && w.Version < row.version:
	case w.Is(readback.Deletes):
		delete(m, w.Exact)
	case w.Is(readback.SoftDeletes):
		if exists {
			m[w.Exact] = modelRow{max(row.version, w.Version), row.cells, true}
		}
	default:
		row.version, row.deleted = w.Version, false
		for i := range row.cells {
			if w.Columns&^kept&(1<<i) != 0 {
				row.cells[i] = n + 1
			}
		}
		m[w.Exact] = row
	}
}

func drawWrite(t *rapid.T, versioned, soft bool) readback.Write {
	w := readback.Write{Exact: rapid.Uint64Range(0, 1).Draw(t, "key"), Columns: rapid.Uint64Range(0, 3).Draw(t, "columns")}
	switch w.Columns {
	case 0:
		w.Flags = readback.Deletes | readback.Whole
		if soft {
			w.Flags = readback.SoftDeletes
		}
	case 3:
		w.Flags = readback.Whole
	}
	if versioned && (w.Columns != 0 || rapid.Bool().Draw(t, "a delete has a version")) {
		w.Version = readback.VersionOf(rapid.Int64Range(0, 4).Draw(t, "version"))
	}
	return w
}

// Whatever the sink leaves out of the superseded, the table ends as with all writes.
func TestAPlanDoesNotChangeTheResult(t *testing.T) {
	dir := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		must := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		versioned := rapid.Bool().Draw(t, "versioned")
		soft := rapid.Bool().Draw(t, "soft")
		writes := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) readback.Write { return drawWrite(t, versioned, soft) }), 1, 12).Draw(t, "writes")
		want := modelTable{}
		want.apply(99, drawWrite(t, versioned, soft), 0)
		got := maps.Clone(want)
		planner := NewPlanner(dir)
		planner.writes.RunItems = 5
		for n, w := range writes {
			want.apply(n, w, 0)
			must(planner.Add(writes[n:n+1], Place{Seq: uint64(1 + n/4), Index: int64(n % 4), Offset: int64(n)}, Repeated))
		}
		plan, err := planner.Plan(t.Context())
		must(err)
		defer plan.Close()
		var n int
		b := record.Batch{Slot: func() record.Slot { return record.Slot{Seq: uint64(1 + n/4), Index: int64(n % 4)} }}
		b.Read = func(_ context.Context, fn func(*record.Record) error) error {
			for n = range writes {
				must(fn(&record.Record{Offset: int64(n)}))
			}
			return nil
		}
		plan.Attach(&b)
		must(b.Read(t.Context(), func(*record.Record) error {
			if later := b.Superseded(0); !later.Whole {
				got.apply(n, writes[n], later.Columns)
			} else if !writes[n].Is(readback.Deletes|readback.SoftDeletes) && rapid.Bool().Draw(t, "written all the same") {
				got.apply(n, writes[n], 0)
			}
			return nil
		}))
		if !maps.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}
