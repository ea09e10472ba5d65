package e2e_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/internal/test/faultfs"
	"forebay/internal/test/realkafka"
)

// The disk or the power fails at each change of a first start, before anything is acknowledged.
// The process says why it exits. The next start uses the directory as if it were new.
func TestAFirstStartThatFailsAnywhere(t *testing.T) {
	if os.Getenv(realkafka.Require) == "" {
		t.Skipf("skipped: a disk that fails needs FUSE and root: %s=1", realkafka.Require)
	}
	random := newRandom(t)
	disk, dir := faultyDisk(t)
	s := noBroker(t)
	s.dataDir, s.files = filepath.Join(dir, "data"), filepath.Join(dir, "files")
	g := newGateway(t, s)
	f := &faulty{oracle: &oracle{t: t, g: g}, disk: disk}
	up := func() bool {
		code, body := g.answer("/-/ready")
		return code == 503 && strings.Contains(body, s.brokers[0])
	}
	// A quick run takes every fifth change, from a random start.
	n, stride := 1+random.IntN(size(5, 1)), size(5, 1)
	for ; ; n += stride {
		rule := faultfs.Rule{
			Path: "**", Op: faultfs.OpChange | faultfs.OpSync | faultfs.OpSyncDir, Nth: n,
			Times: 1, Errno: syscall.EIO,
		}
		if n/stride%2 == 0 {
			rule.Errno, rule.Cut = 0, faultfs.CutAfter
		}
		injection, cut := f.inject(rule), disk.WasCut()
		before := len(g.log())
		g.start()
		ended := func() bool {
			select {
			case <-g.run.Done():
				return true
			default:
				return false
			}
		}
		await.That(t, "the start to end or to get through", func() bool {
			select {
			case <-cut:
				return true
			default:
				return ended() || up()
			}
		})
		hit := injection.Hits() > 0
		injection.Remove()
		switch {
		case rule.Cut != faultfs.NoCut && hit:
			f.restorePower(keeps(random.IntN(4), random.Uint64()))
		case ended():
			f.ends(time.Second, "input/output error", dir)
		default:
			g.kill9() // the start succeeded despite the rule, or never hit it
		}
		if !hit {
			break
		}
		g.start()
		await.That(t, "the next start to get through", func() bool { g.alive(); return up() },
			func() string { return g.log()[before:] })
		g.kill9()
		for _, name := range []string{s.dataDir, s.files} {
			if err := os.RemoveAll(name); err != nil {
				t.Fatal(err)
			}
		}
		// This makes all changes so far durable.
		if err := disk.Restore(context.Background(), faultfs.KeepAll()); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d starts; the last change is below the %d. one", g.runs, n)
	if n < 30 {
		t.Errorf("a first start took fewer than %d changes", n)
	}
}

// A first start fails to make the data directory's name durable. The next start does it, so a
// later power cut loses nothing.
func TestAFirstStartThatCannotKeepItsName(t *testing.T) {
	if os.Getenv(realkafka.Require) == "" {
		t.Skipf("skipped: a disk that fails needs FUSE and root: %s=1", realkafka.Require)
	}
	disk, dir := faultyDisk(t)
	s := noBroker(t)
	s.dataDir = filepath.Join(dir, "new", "data")
	g := newGateway(t, s)
	f := &faulty{oracle: &oracle{t: t, g: g}, disk: disk}
	injection := f.inject(faultfs.Rule{Path: "new", Op: faultfs.OpSyncDir, Times: 1, Errno: syscall.EIO})
	g.start()
	f.ends(20*time.Second, "input/output error", dir)
	injection.Remove()
	g.start()
	await.That(t, "the next start to get through", func() bool {
		g.alive()
		code, _ := g.answer("/-/ready")
		return code == 503 && strings.Contains(g.log(), "lane formed")
	}, g.log)
	f.restorePower(faultfs.KeepNothing())
	if _, err := os.Stat(filepath.Join(s.dataDir, "node.json")); err != nil {
		t.Errorf("the power cut took the data directory: %v", err)
	}
}
