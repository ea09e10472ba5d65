package replay

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/replicate/state"
)

// gatheredWorld has the sink "s" in its log. It got the batches 1 to 2 and 3 to 5 as runs.
func gatheredWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.asDelivered = true
	w.append(state.SinkAdd{Name: "s", Destination: "file:" + w.path("old"), At: hour(6)})
	for _, run := range []state.Run{{Term: 1, Sink: "s", First: 1, Last: 2}, {Term: 1, Sink: "s", First: 3, Last: 5}} {
		delivered := done(run.Last)
		delivered.Sink = "s"
		w.append(run, delivered)
	}
	w.append(done(6))
	return w
}

// wantFiles compares each file's number and values, as in "2:1,2".
func (w *world) wantFiles(want string) {
	w.t.Helper()
	var got []string
	files, _ := filepath.Glob(w.path("out/batch-*"))
	for _, name := range files {
		text, err := os.ReadFile(name)
		w.must(err)
		number := strings.TrimLeft(strings.TrimSuffix(filepath.Base(name), ".raw"), "batch-0")
		got = append(got, number+":"+strings.Join(strings.Fields(string(text)), ","))
	}
	if strings.Join(got, " ") != want {
		w.t.Errorf("the files are %v, want %s", got, want)
	}
}

func TestAsDeliveredWritesOnlyWholeRuns(t *testing.T) {
	for name, c := range map[string]struct {
		Range
		released uint64
		want     string
	}{
		"up to the cursor":      {Range: Range{"oldest", "newest"}, want: "2:1,2 5:3,4,5"},
		"within a run":          {Range: Range{"0-4", "0-4"}, want: "5:3,4,5"},
		"an empty range":        {Range: Range{"0-3", "0-2"}},
		"a partly released run": {Range: Range{"oldest", "newest"}, released: 1, want: "5:3,4,5"},
	} {
		t.Run(name, func(t *testing.T) {
			w := gatheredWorld(t)
			if c.released > 0 {
				w.release(c.released)
			}
			w.run(toFiles, c.Range, "")
			w.wantFiles(c.want)
		})
	}
}

func TestAsDeliveredGoesOnOnlyAsItBegan(t *testing.T) {
	w, all := gatheredWorld(t), Range{"oldest", "newest"}
	w.after = func(written uint64, interrupt func()) {
		if written > 0 {
			interrupt()
		}
	}
	w.run(toFiles, all, "canceled")
	w.asDelivered = false
	w.run(toFiles, all, "already contains a different replay")
	w.asDelivered = true
	w.release(1)
	w.run(toFiles, all, "")
	w.wantFiles("2:1,2 5:3,4,5")
}

func TestAsDeliveredLeavesNoHole(t *testing.T) {
	w := gatheredWorld(t)
	w.run(toFiles, Range{"oldest", "0-2"}, "")
	w.release(3)
	w.run(toFiles, Range{"oldest", "newest"}, "would be missing records")
}

func TestWhatAsDeliveredRefuses(t *testing.T) {
	w, all := newWorld(t), Range{"oldest", "newest"}
	w.asDelivered = true
	w.run(toFiles, all, "the log has no sink named s")
	gatheredWorld(t).run(toStdout, all, "kind stdout")
}
