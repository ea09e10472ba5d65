package cli

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// TestRepairOfASinkThatWasSetBack cuts a log at a point where a sink needed batch 39. After that
// point the sink got up to 41, was set back to 35, and got 35 and 36 again. So it needs 37 next.
func TestRepairOfASinkThatWasSetBack(t *testing.T) {
	data, _ := fixtureLane(t)
	l := startLane(t, data)
	l.cut()
	next, _ := l.lane.Position("t", 2)
	l.append(2, 1, 200)
	l.deliver("fast", 42)
	l.must(l.term.SetSinkBack(t.Context(), "fast", 42, 35))
	l.deliver("fast", 37)
	l.end()
	found, damaged := 0, fmt.Appendf(nil, "2@%d.", next.Next)
	for _, path := range segmentsOf(t, data) {
		change(t, path, func(b []byte) []byte {
			found += bytes.Count(b, damaged)
			return bytes.ReplaceAll(b, damaged, bytes.Repeat([]byte("x"), len(damaged)))
		})
	}
	if found == 0 {
		t.Fatal("nothing was damaged")
	}
	code, out, say := forebay(t, "forebay\n", "wal", "repair", "--data-dir", data, "--lose-acknowledged")
	if line, _, _ := strings.Cut(sinkLineOf(out, "fast"), ";"); code != exitOK || !strings.HasSuffix(strings.TrimSpace(line), "will resume at batch 0-37") {
		t.Fatalf("repair: %d\n%s%s", code, out, say)
	}
	l = startLane(t, data)
	if k, _ := l.lane.Sink("fast"); k.Cursor != 37 || k.Delivered != 36 {
		t.Errorf("the sink is %+v", k)
	}
}
