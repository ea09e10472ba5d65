package e2e_test

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/internal/test/faultfs"
)

// FAULTS row 17: the disk fails at each place where the log writes or syncs. That block is never
// acknowledged. The process exits with a clear error, and the next start continues.
func TestDiskErrorsEndTheProcess(t *testing.T) {
	f := newFaulty(t, 42, `retention = "1s"
snapshotBytes = "1MiB"
compression = "none"`)
	const log = "**/lanes/0/log/*"
	cases := []struct {
		name    string
		rule    faultfs.Rule
		atStart bool // inject the rule before the process starts
		words   []string
	}{
		{"write to a segment", faultfs.Rule{Path: log, Op: faultfs.OpWrite, Errno: syscall.EIO}, false, []string{"input/output error", "lanes/0/log"}},
		{"half a write to a segment", faultfs.Rule{Path: log, Op: faultfs.OpWrite, Short: 5000, Errno: syscall.ENOSPC}, false, []string{"no space left", "lanes/0/log"}},
		{"sync of a segment", faultfs.Rule{Path: log, Op: faultfs.OpSync, Errno: syscall.EIO}, false, []string{"input/output error", "lanes/0/log"}},
		{"a new segment", faultfs.Rule{Path: log, Op: faultfs.OpCreate, Errno: syscall.ENOSPC}, false, []string{"no space left", "lanes/0/log"}},
		{"sync of the directory", faultfs.Rule{Path: "**/lanes/0/log", Op: faultfs.OpSyncDir, Errno: syscall.EIO}, false, []string{"input/output error", "lanes/0/log"}},
		{"write of the mark", faultfs.Rule{Path: "mark", Op: faultfs.OpWrite, Errno: syscall.EIO}, false, []string{"input/output error", "mark"}},
		{"write to the manifest", faultfs.Rule{Path: "**/lanes/0/segments", Op: faultfs.OpWrite, Errno: syscall.EIO}, false, []string{"input/output error", "segments"}},
		{"removal of a segment", faultfs.Rule{Path: log, Op: faultfs.OpUnlink, Errno: syscall.EIO}, false, []string{"input/output error", "lanes/0"}},
		{"write to stable.db", faultfs.Rule{Path: "stable.db", Op: faultfs.OpWrite, Errno: syscall.EIO}, true, []string{"input/output error", "stable.db"}},
		{"sync of stable.db", faultfs.Rule{Path: "stable.db", Op: faultfs.OpSync, Errno: syscall.EIO}, true, []string{"input/output error", "stable.db"}},
	}
	f.g.up()
	f.delivered(30 * time.Second)
	f.g.stop()
	ctx, cancel := context.WithCancel(t.Context())
	wait := f.p.stream(ctx, 400, heavy)
	for _, c := range cases {
		t.Log(c.name)
		var rule *faultfs.Injection
		if c.atStart {
			rule = f.inject(c.rule)
			f.g.start()
		} else {
			f.g.up()
			rule = f.inject(c.rule)
		}
		f.ends(20*time.Second, c.words...)
		if rule.Hits() == 0 {
			t.Errorf("%s: was not met", c.name)
		}
		rule.Remove()
	}
	cancel()
	wait()
	f.forget()
	f.finish()
}

// A failed write of a snapshot or a sink's file does not end the process. Both are retried.
func TestDiskErrorsThatAreTriedAgain(t *testing.T) {
	f := newFaulty(t, 43, `retention = "1s"
snapshotBytes = "1MiB"
compression = "none"`)
	ctx, cancel := context.WithCancel(t.Context())
	wait := f.p.stream(ctx, 400, heavy)
	f.g.up()
	const snapshots, files = "**/lanes/0/snapshots/*", "**/files/*"
	for _, c := range []struct {
		name, path string
		op         faultfs.Op
		errno      syscall.Errno
		words      string
		slow       bool // a snapshot is retried after 10 s
	}{
		{"write of a file", files, faultfs.OpWrite, syscall.ENOSPC, "sink failed; retrying", false},
		{"sync of a file", files, faultfs.OpSync, syscall.EIO, "sink failed; retrying", false},
		{"publishing a file", files, faultfs.OpRename | faultfs.OpLink, syscall.EIO, "sink failed; retrying", false},
		{"sync of the directory of files", "**/files", faultfs.OpSyncDir, syscall.EIO, "sink failed; retrying", false},
		{"sync of a snapshot", snapshots, faultfs.OpSync, syscall.EIO, "failed to take a snapshot", false},
		{"write of a snapshot", snapshots, faultfs.OpWrite, syscall.ENOSPC, "failed to take a snapshot", true},
		{"name of a snapshot", snapshots, faultfs.OpRename, syscall.EIO, "failed to take a snapshot", true},
	} {
		if c.slow && !soak() {
			continue
		}
		before := len(f.g.log())
		// The fault stays until it is logged. A single fault can go unnoticed: in the second part
		// of a write it only makes the write short, and Go writes the rest.
		rule := f.inject(faultfs.Rule{Path: c.path, Op: c.op, Errno: c.errno})
		await.That(t, c.name+" to fail", func() bool {
			f.g.alive()
			return rule.Hits() > 0 && strings.Contains(f.g.log()[before:], c.words)
		}, f.g.show)
		rule.Remove()
	}
	cancel()
	wait()
	f.delivered(time.Minute)
	f.g.kill9()
	f.forget()
	f.finish()
}

// The disk fails repeatedly under load, at any operation and in any way. No failed write is
// acknowledged, nothing acknowledged is lost, and each start continues.
func TestTheDiskFailsAtRandom(t *testing.T) {
	f := newFaulty(t, 44, `retention = "1s"
snapshotBytes = "1MiB"
compression = "none"`)
	random := newRandom(t)
	ends := 0
	for range size(6, 80) {
		ctx, cancel := context.WithCancel(t.Context())
		wait := f.p.stream(ctx, 400, heavy)
		rule := faultfs.Rule{
			Path: "**/data/lanes/**", Op: faultfs.OpChange | faultfs.OpSync | faultfs.OpSyncDir,
			Nth: 1 + random.IntN(200), Probability: 0.05, Seed: random.Uint64(),
			Errno: []syscall.Errno{syscall.EIO, syscall.ENOSPC, syscall.EDQUOT}[random.IntN(3)],
		}
		if random.IntN(2) == 0 {
			rule.Short = 1 + random.IntN(20_000)
		}
		injection := f.inject(rule)
		f.g.start()
		select {
		case <-f.g.run.Done():
			ends++
			if code := f.g.exit(time.Second); code != 1 {
				t.Errorf("exit code %d, want 1", code)
			}
		case <-time.After(5 * time.Second): // the failed operation may have been retried
			f.g.kill9()
		}
		injection.Remove()
		cancel()
		wait()
		f.forget()
	}
	t.Logf("%d times the process ended by itself", ends)
	f.finish()
}
