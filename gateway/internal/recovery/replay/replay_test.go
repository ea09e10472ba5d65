package replay

import (
	"bytes"
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/replicate/state"
	"forebay/sinks/registry/registrytest"
)

var everything = Range{"oldest", ToNewest}

// TestReplayRanges: HARD-CASES 107.
func TestReplayRanges(t *testing.T) {
	for _, c := range []struct{ from, to, want, fails string }{
		{"oldest", "newest", "2 3 4 5", ""},
		{"oldest", "0s", "2 3 4 5", ""},
		{"oldest", "end", "2 3 4 5 6 7", ""},
		{"4h", "2h", "3 4", ""},
		{"0-3", "0-5", "3 4 5", ""},
		{"1m", "newest", "", ""},
		{"0-3", "0-6", "", "not known to be committed"},
		{"0-4", "0-2", "", "is earlier than"},
		{"2h", "4h", "", "is earlier than"},
		{"6h", "newest", "", "reaches back to 2026-01-31T02:00:00Z"},
	} {
		t.Run(c.from+" to "+c.to, func(t *testing.T) {
			w := newWorld(t)
			w.release(1)
			now := w.now
			w.dry = true
			if res := w.run(toFiles, Range{c.from, c.to}, c.fails); res != nil && int(res.Records) != len(strings.Fields(c.want)) {
				t.Errorf("the dry run counts %d records", res.Records)
			}
			if _, err := os.Stat(w.path("out")); err == nil {
				t.Error("the dry run has made the directory")
			}
			w.dry, w.now = false, now
			w.run(toFiles, Range{c.from, c.to}, c.fails)
			w.wantValues(c.want)
		})
	}
}

// TestAReplayGoesOnAfterTheLogHasMoved: HARD-CASES 106 and 107. The second run comes a day later.
func TestAReplayGoesOnAfterTheLogHasMoved(t *testing.T) {
	for kind, sink := range map[string]string{"file": toFiles, "sqlite": toTable, "stdout": toStdout} {
		for _, r := range []Range{{"oldest", "2h"}, {"6h", "2h"}} {
			for _, released := range []uint64{0, 2, 3} {
				t.Run(fmt.Sprint(kind, r, released), func(t *testing.T) {
					w := newWorld(t)
					w.after = func(written uint64, interrupt func()) {
						if written == 2 {
							interrupt()
						}
					}
					w.run(sink, r, "canceled")
					w.wantValues("1 2")
					if released > 0 {
						w.release(released)
					}
					if released > 2 || (released > 0 && kind == "stdout") {
						w.run(sink, r, "no longer in the log")
						w.run(sink, r, "no longer in the log") // the refusal has moved no mark
						return
					}
					w.run(sink, r, "")
					w.wantValues("1 2 3 4")
					if res := w.run(sink, r, ""); res.Continued != (kind != "stdout") || (res.Continued && res.Written > 0) {
						t.Errorf("after the end: %+v", res)
					}
				})
			}
		}
	}
}

func TestALaterReplayFencesAnEarlierOne(t *testing.T) {
	for _, sink := range []string{toFiles, toTable} {
		w := newWorld(t)
		w.after = func(written uint64, _ func()) {
			if written == 2 {
				w.run(sink, everything, "")
			}
		}
		w.run(sink, everything, "taken over by a later run")
		w.wantValues("1 2 3 4 5")
	}
}

func TestAReplayStepsOverUnusedNumbers(t *testing.T) {
	for _, sink := range []string{toFiles, toTable} {
		w := newWorld(t)
		w.append(done(6))
		w.run(sink, everything, "")
		w.append(state.Skip{Term: 1, Seq: 1e6, At: hour(7)}, state.Cut{Term: 1, Seq: 1e6 + 1, At: hour(7)}, done(1e6+1))
		if w.run(sink, everything, "").TakesEnd {
			t.Error("it advises --to end, which a changed log refuses")
		}
		w.wantValues("1 2 3 4 5 6 7")
	}
}

// The node cuts batch 7 with one more record than the replay saw. Going on would skip that one.
func TestNoReplayGoesBeyondAnOpenBatch(t *testing.T) {
	w := newWorld(t)
	if res := w.run(toFiles, everything, ""); res.Unconfirmed != 2 || !res.TakesEnd {
		t.Errorf("got %+v, want 2 records that --to end would add", res)
	}
	w.run(toFiles, Range{"oldest", ToEnd}, "")
	w.run(toFiles, Range{"oldest", ToEnd}, "")
	w.append(w.block(8), state.Cut{Term: 1, Seq: 7, At: hour(7)}, done(6), done(7))
	w.run(toFiles, Range{"oldest", ToEnd}, "the log has changed")
	w.run(toFiles, everything, "a run with --to end")
	w.wantValues("1 2 3 4 5 6 7")
}

func TestWhatAReplayRefuses(t *testing.T) {
	w := newWorld(t)
	w.run(strings.Replace(toFiles, "/out", "/live", 1), everything, "belongs to sink live of gateway g")
	w.run(strings.Replace(toFiles, "/out", "/data/out", 1), everything, "is inside the data directory")
	w.run(toFiles+`sinks.s.topics = ["u"]`, everything, "the log contains no records that match")
	w.run(toFiles, everything, "")
	w.run(toFiles, Range{"0-2", ToNewest}, "already contains a different replay")
	w.run(toFiles+`sinks.s.topics = ["t"]`, everything, "already contains a different replay")
	w.must(os.WriteFile(w.path("out/.forebay.json"), []byte(`{"format":1,"gateway":"h","logId":"ab","sink":"x"}`), 0o600))
	w.run(toFiles, everything, "belongs to sink x of gateway h")
	w.must(os.Remove(w.path("out/.forebay.json")))
	w.run(toFiles, everything, "is not a new destination")
	w.wantValues("1 2 3 4 5")
}

func TestTheFileOfRefusalsHasEachOnce(t *testing.T) {
	w, fixed := newWorld(t), Range{"0-1", ToNewest}
	w.run(toStdout+strict, fixed, "starting with t/0 offset 3")
	w.wantValues("1 2")
	w.refused = w.path("refused")
	w.run(toStdout+strict, fixed, "")
	line, err := os.ReadFile(w.refused)
	if err != nil || !bytes.Contains(line, []byte(`"value":"Mw=="`)) {
		t.Fatalf("%s, %v", line, err)
	}
	for _, left := range [][]byte{line, line[:5], line[:len(line)-1], make([]byte, 9)} {
		w.must(os.WriteFile(w.refused, left, 0o600))
		res := w.run(toStdout+strict, fixed, "")
		if got, _ := os.ReadFile(w.refused); !bytes.Equal(got, line) || res.Refused != 1 {
			t.Errorf("after a crash left %q, the file has %q", left, got)
		}
		w.wantValues("1 2 4 5")
	}
	w.after = func(uint64, func()) { w.run(toStdout, fixed, "another replay is writing to this file") }
	w.run(toStdout+strict, fixed, "")
	w.run(toFiles, fixed, "line 1 does not belong to this replay")
}

func TestAReplayTakesColumnsFromTheRegistry(t *testing.T) {
	w, registry := newWorld(t), new(registrytest.Registry)
	server := httptest.NewServer(registry)
	defer server.Close()
	var run record.Buffer
	run.Reset("t", record.TopicID{1}, 0, 8)
	w.must(run.Append(&record.Record{Offset: 8, Value: registrytest.NewShop(t, registry.Add).OrderV1}))
	w.append(state.Cut{Term: 1, Seq: 7, At: hour(7)}, record.NewSealer(record.None).Seal([]*record.Buffer{&run}, nil))
	w.run(fmt.Sprintf(`registries.r.urls = [%q]
sinks.s = { file = { dir = "DIR/out", format = "csv" }, mapping.schema = { subject = "orders", version = 2 } }`, server.URL), Range{"0-8", ToEnd}, "")
	if got, _ := os.ReadFile(w.path("out/batch-0-00000000000000000008.csv")); !bytes.HasPrefix(got, []byte("id,price,at,note")) {
		t.Errorf("got %s", got)
	}
}
