package e2e_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"forebay/internal/test/await"
)

// FAULTS row 18 for every disk operation of the log and the lane, not only appends. If any hangs,
// the process says so and exits, and the next start continues. The short version tries one step
// each of a trim, a snapshot and a snapshot's removal.
func TestADiskThatHangsAtEachStep(t *testing.T) {
	f := newFaulty(t, 63, `stallTimeout = "2s"
retention = "1s"
snapshotBytes = "1MiB"
compression = "none"`)
	short := map[string]bool{"a segment is removed": true, "a snapshot is synced": true, "a snapshot is removed": true}
	for _, step := range steps() {
		if !soak() && !short[step.name] {
			continue
		}
		t.Log(step.name)
		f.g.up()
		logged := len(f.g.log())
		step.rule.Hang = true
		hang := f.inject(step.rule)
		ctx, cancel := context.WithCancel(t.Context())
		wait := f.p.stream(ctx, 600, heavy)
		select {
		case <-hang.Hit():
		case <-time.After(time.Minute):
			t.Fatalf("%s: never came", step.name)
		}
		await.That(t, "the reason", func() bool {
			return strings.Contains(f.g.log()[logged:], "did not respond within wal.stallTimeout (2s)")
		}, f.g.show)
		hang.Remove()
		if code := f.g.exit(30 * time.Second); code != 1 {
			t.Errorf("%s: exit code %d, want 1", step.name, code)
		}
		cancel()
		wait()
		f.forget()
	}
	f.finish()
}
