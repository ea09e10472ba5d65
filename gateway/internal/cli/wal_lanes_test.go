package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/recovery/waltool"
)

func TestWalCommandsOnSeveralLanes(t *testing.T) {
	t.Parallel()
	d := newTwoLanes(t)
	stop := d.runWith("[sinks.out.stdout]\n")
	for lane, value := range []string{"zero", "one"} {
		d.produceIn(uint32(lane), value)
		d.awaitCursor(uint32(lane), "out", 2)
	}
	stop()
	wal := func(line string, wantCode int, stdout, stderr string) string {
		t.Helper()
		code, out, say := forebay(t, "", append(strings.Fields("wal "+line), "--data-dir", d.path("data"))...)
		if code != wantCode || !regexp.MustCompile("(?s)"+stdout).MatchString(out) || !regexp.MustCompile(stderr).MatchString(say) {
			t.Errorf("%s: exit code %d, want %d, %q and %q:\n%s%s", line, code, wantCode, stdout, stderr, out, say)
		}
		return out
	}
	wal("verify", exitOK, "all 2 lanes are intact", "^$")
	wal("cat --raw", exitOK, "^zero\n$", "only lane 0 of 2 lanes; select another with --lane, or --lane all")
	wal("cat --raw --lane 0", exitOK, "^zero\n$", "^$")
	wal("cat --lane all --since 1d", exitOK, `^{"lane":0,.*\n{"lane":1,`, "^$")
	wal("cat --lane all --from 3", exitUsage, "^$", "cannot be used with --lane all")
	wal("ls --lane all", exitOK, "^lane 0\n.*\nlane 1\n", "^$")
	wal("ls --lane all -o json", exitOK, `"lanes":.*"lane": 1,\s+"dir"`, "^$")
	wal("ls --lane all --entries", exitOK, "\nlane 1\t1\t", "^$")
	wal("repair", exitOK, "", "only lane 0 of 2")
	wal("repair --lane all", exitUsage, "^$", "a single lane")

	segments, _ := filepath.Glob(d.path("data/lanes/*/log/*"))
	change(t, segments[0], func(b []byte) []byte { return append(b, "\xff\x01half a frame"...) })
	wal("verify", exitTorn, "checked 2 lanes: lane 0 has a torn tail", "^$")
	wal("cat --raw --lane all", exitTorn, "^zero\none\n$", "")
	if err := flipped(segments[1]); err != nil {
		t.Fatal(err)
	}
	wal("verify", exitFailure, `wal repair \S+ \S+ --lane 1.*lane 1 is damaged`, "^$")
	wal("verify --lane 0", exitTorn, "", "^$")
	wal("cat --lane all", exitFailure, "", "wal verify --lane 1")
	var v waltool.Verification
	err := json.Unmarshal([]byte(wal("verify -o json", exitFailure, `"lane": 1`, "^$")), &v)
	if err != nil || len(v.Damage) == 0 || len(v.Next) == 0 || filepath.Base(v.Dir) != "0" {
		t.Errorf("a reader of the fields of 0.3 sees %+v, %v", v, err)
	}
	if err := os.RemoveAll(d.path("data/lanes/1")); err != nil {
		t.Fatal(err)
	}
	wal("verify", exitFailure, "lane 1 cannot be read", "^$")
}

func TestTheTimesOfWalCat(t *testing.T) {
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	for text, hours := range map[string]time.Duration{"0": 0, "-1h": 1, "+1h": -1, "2026-01-31T12:00:00+02:00": -2, "2026-01-31": -12, "2d": -48} {
		if got, err := momentOf(text, now); err != nil || got != now.Add(hours*time.Hour).UnixMilli() {
			t.Errorf("%s: got %v, %v", text, time.UnixMilli(got), err)
		}
	}
}
