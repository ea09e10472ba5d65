package format_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/budget"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/lines"
	"forebay/sinks/sinktest"
)

// The rows of each long list take some MiB in the mapper, and little in the file.
func TestJobsLeaveLongListsToTheCaller(t *testing.T) {
	m := sinks.Mapping{Each: "json(value).list", Fields: "json", Columns: []sinks.Column{{Name: "_offset"}}}
	for name := range strings.SplitSeq("abcdefghijklmnopqrstuvwxyz", "") {
		m.Columns = append(m.Columns, sinks.Column{Name: name})
	}
	long := `{"list":[{}` + strings.Repeat(",{}", 8000) + `],"pad":"` + strings.Repeat("x", 200<<10) + `"}`
	recs := recordsOf(slices.Repeat([]string{`{"list":[{}]}`, `{"list":[]}`, long, "bad"}, 12)...)
	on := func(cores int) (o outcome, allocated uint64) {
		useCores(t, cores)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		o = deliver(t, newFormat(t, format.Config{Format: lines.CSV, Mapper: compile(t, m)}), recs, 24<<20)
		runtime.ReadMemStats(&after)
		return o, after.TotalAlloc - before.TotalAlloc
	}
	want, alone := on(1)
	got, together := on(64)
	if diff := cmp.Diff(want, got); diff != "" || len(got.Refused) != 12 {
		t.Errorf("%d refused: %.2000s", len(got.Refused), diff)
	}
	if together > alone+48<<20 { // half of it for garbage
		t.Errorf("one core allocated %d MiB, and many %d, with a budget of 24", alone>>20, together>>20)
	}
}

// hanging gives up its second write, and keeps the bytes as a hung system call would.
type hanging struct {
	writes    int
	held, was []byte
}

func (*hanging) Close() error { return nil }

func (h *hanging) Write(p []byte) (int, error) {
	h.writes++
	if h.writes < 2 {
		return len(p), nil
	}
	h.held, h.was = p, bytes.Clone(p)
	return 0, context.Canceled
}

func TestAHungWriteKeepsItsBytesAndNoJob(t *testing.T) {
	useCores(t, 4)
	m, recs := compile(t, sinks.Mapping{When: "true"}), mixedRecords()
	for name, cfg := range map[string]format.Config{
		"lines":   {Mapper: m},
		"split":   {Mapper: m, Layout: format.Layout{Path: "{day}"}},
		"parquet": {Mapper: m, Format: format.Parquet, Layout: format.Layout{RowGroupBytes: 1 << 20}},
	} {
		synctest.Test(t, func(t *testing.T) { // fails if a job stays behind
			f, shared, file, b := newFormat(t, cfg), budget.New(1<<30), &hanging{}, sinktest.NewBatch(1, 1, recs)
			_, err := f.Write(shared.Attach(t.Context()), &b, func(format.File) (io.WriteCloser, error) { return file, nil })
			if back := shared.Take(1 << 30); !errors.Is(err, context.Canceled) || !back {
				t.Errorf("%s: got %v; the budget is back: %v", name, err, back)
			}
			if !cmp.Equal(deliver(t, f, recs[1000:], 1<<30), deliver(t, newFormat(t, cfg), recs[1000:], 0)) {
				t.Errorf("%s: the failed attempt has changed the next one", name)
			}
			if !bytes.Equal(file.held, file.was) {
				t.Errorf("%s: the bytes of the hung write were used again", name)
			}
		})
	}
}
