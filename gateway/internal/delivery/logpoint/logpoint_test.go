package logpoint

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/replicate/state"
)

var noon = time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)

func hoursAgo(n time.Duration) int64 { return noon.Add(-n * time.Hour).UnixMilli() }

// laneOne is lane 1 of 2, after these entries.
func laneOne(t *testing.T, entries ...any) *state.State {
	t.Helper()
	st := state.New()
	form := state.Form{LogID: state.LogID{1}, Gateway: "g", Lane: 1, Lanes: 2, Node: "n", At: hoursAgo(9)}
	for i, e := range append([]any{form, state.Begin{Term: 1, Node: "n", At: form.At}}, entries...) {
		if err := st.Apply(uint64(i+1), state.Encode(e)).Err; err != nil {
			t.Fatalf("%+v: %v", e, err)
		}
	}
	return st
}

func TestPoints(t *testing.T) {
	upTo := func(seq uint64, hours time.Duration) state.Void {
		return state.Void{Term: 1, Seq: seq, At: hoursAgo(hours)}
	}
	release := state.Release{Term: 1, Seq: 1, At: hoursAgo(1)}
	logs := map[string]*state.State{
		"new":      laneOne(t),
		"whole":    laneOne(t, upTo(1, 5), upTo(2, 3), upTo(3, 1)),
		"trimmed":  laneOne(t, upTo(1, 5), upTo(2, 3), release),
		"emptied":  laneOne(t, upTo(1, 5), release),
		"long":     laneOne(t, upTo(1000, 5), upTo(2000, 4), upTo(2001, 1)),
		"repaired": laneOne(t, upTo(1, 5), state.Skip{Term: 1, Seq: 100, At: hoursAgo(4)}, upTo(101, 3)),
	}
	for _, c := range []struct{ log, point, want string }{
		{"new", "oldest", "=1"},
		{"new", "2d", "=1"},
		{"whole", " Oldest", "=1"},
		{"whole", "2001-01-01", "=1"},
		{"whole", "3h", "=2"},
		{"whole", "2026-01-31T09:00:00.001Z", "=3"},
		{"whole", "1m", "=4"},
		{"whole", "0-9, 1-00000000000000000002", "=2"},
		{"whole", "1-4", "=4"},
		{"whole", "1-5", "has not been cut yet; the next batch is 1-4"},
		{"whole", "0-1", ErrUnnamedLane.Error()},
		{"whole", "1-1,2-1", "lane 2 does not exist: the log's lane count is 2, and lanes are numbered from 0"},
		{"whole", "1-1,1-2", "specifies two batches for lane 1"},
		{"whole", "1-0", "90m or 2d"},
		{"whole", "", "90m or 2d"},
		{"trimmed", "oldest", "=2"},
		{"trimmed", "Earliest", "=2"},
		{"trimmed", "3h", "=2"},
		{"trimmed", "4h", "lane 1 only reaches back to 2026-01-31T09:00:00Z, batch 1-2 (see wal.retention)"},
		{"trimmed", "1-1", "(see wal.retention)"},
		{"emptied", "oldest", "=2"},
		{"emptied", "5h", "2026-01-31T07:00:01Z, batch 1-2 (see wal.retention)"},
		{"emptied", "2026-01-31T07:00:01Z", "=2"},
		{"long", "2h", "=2001"},
		{"repaired", "1-50", "=101"},
		{"repaired", "4h", "=101"},
	} {
		var seq uint64
		point, err := Parse(c.point, noon)
		if err == nil {
			seq, err = point.First(logs[c.log])
		}
		got := fmt.Sprint("=", seq)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasSuffix(got, c.want) || errors.Is(err, record.ErrReleased) != strings.Contains(c.want, "retention") {
			t.Errorf("%q in the %s log: got %s, want %s", c.point, c.log, got, c.want)
		}
	}
}

// A longer retention would not help, so the refusal must not advise it.
func TestAPointBeforeAnAdoption(t *testing.T) {
	log := laneOne(t, state.Skip{Term: 1, Seq: 100, At: hoursAgo(9)}, state.Set{Key: positions.AdoptionKey, Value: "101"})
	_, err := Point{Batches: map[uint32]uint64{1: 7}}.First(log)
	if !errors.Is(err, record.ErrReleased) || !strings.Contains(err.Error(), "before the adoption at 2026-01-31T03:00:00Z") {
		t.Errorf("the error is %v", err)
	}
}
