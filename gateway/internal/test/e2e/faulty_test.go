package e2e_test

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"forebay/internal/test/faultfs"
)

// faulty is a gateway with an oracle and a producer. Its log and files are on a disk that can
// fail, hang or lose power.
type faulty struct {
	*oracle
	disk *faultfs.FS
	p    *producer
}

// faultyDisk mounts a disk with injectable faults. It needs root and /dev/fuse.
func faultyDisk(t *testing.T) (disk *faultfs.FS, dir string) {
	t.Helper()
	dir = t.TempDir()
	disk, err := faultfs.Mount(t.TempDir(), dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := disk.Close(); err != nil {
			t.Error(err)
		}
	})
	return disk, dir
}

// newFaulty mounts the disk and configures the gateway, but does not start it. The gateway must
// also create the parent of its data directory. wal holds further lines of [wal].
func newFaulty(t *testing.T, seed uint64, wal string) *faulty {
	t.Helper()
	b := newBroker(t, sharedKafka(t))
	disk, dir := faultyDisk(t)
	topic := b.topic("t", 3)
	s := b.settings(topic)
	s.dataDir, s.files, s.wal = filepath.Join(dir, "new", "data"), filepath.Join(dir, "files"), wal
	g := newGateway(t, s)
	f := &faulty{oracle: newOracle(g, b, topic), disk: disk, p: b.producer(topic, seed)}
	f.pruned = true
	return f
}

// inject activates a rule until it is removed or the test ends.
func (f *faulty) inject(r faultfs.Rule) *faultfs.Injection {
	f.t.Helper()
	return inject(f.t, f.disk, r)
}

func inject(t *testing.T, disk *faultfs.FS, r faultfs.Rule) *faultfs.Injection {
	t.Helper()
	i, err := disk.Inject(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(i.Remove)
	return i
}

// restorePower ends a power cut, and makes one first if there was none. The process is killed.
// keep selects the unsynced changes that survive.
func (f *faulty) restorePower(keep faultfs.Keep) {
	f.t.Helper()
	f.g.restorePower(f.disk, keep)
}

func (g *gateway) restorePower(disk *faultfs.FS, keep faultfs.Keep) {
	g.t.Helper()
	if g.powerless == nil {
		g.powerless = map[int]bool{}
	}
	g.powerless[g.runs] = true
	disk.PowerCut()
	g.kill9()
	ctx, cancel := context.WithTimeout(g.t.Context(), 10*time.Second)
	defer cancel()
	if err := disk.Restore(ctx, keep); err != nil {
		g.t.Fatal(err)
	}
}

// endedByItself fails the test if the process ended without a power cut.
func (f *faulty) endedByItself(cut <-chan struct{}) {
	f.t.Helper()
	select {
	case <-cut:
	default:
		f.t.Fatalf("the gateway ended by itself with exit code %d", f.g.run.State().ExitCode())
	}
}

// ends waits for the process to exit with code 1. Its last line must contain the words.
func (f *faulty) ends(within time.Duration, words ...string) {
	f.t.Helper()
	if code := f.g.exit(within); code != 1 {
		f.t.Errorf("exit code %d, want 1", code)
	}
	said := f.g.sinceStart()
	i := strings.LastIndex(said, "forebay is exiting")
	if i < 0 {
		f.t.Fatalf("it does not say why it ends:\n%s", said)
	}
	for _, word := range words {
		if !strings.Contains(said[i:], word) {
			f.t.Errorf("its last line does not say %q: %s", word, said[i:])
		}
	}
}

// forget deletes all acknowledged records from Kafka while the gateway is down. If the gateway has
// lost any of them, it cannot read them again.
func (f *faulty) forget() {
	f.t.Helper()
	f.expected.update() // read the records before they are deleted
	f.b.deleteBelow(f.b.committed(f.g.settings.group))
}

// finish starts the gateway for the last time, and checks everything.
func (f *faulty) finish() {
	f.t.Helper()
	f.g.up()
	f.delivered(time.Minute)
	f.acknowledged(f.p)
	var gaps []any
	f.g.ask(&gaps, "gaps", "list")
	if len(gaps) > 0 {
		f.t.Errorf("gaps: %v", gaps)
	}
	f.g.stop()
	f.verify()
	if out, errs, code := f.g.command("wal", "verify", "--data-dir", f.g.dataDir()); code != 0 {
		f.t.Errorf("wal verify exits %d:\n%s%s", code, out, errs)
	}
	f.t.Logf("%d records in %d batches, %d starts", f.output.got.count(), len(f.output.files), f.g.runs)
}

// keeps cycles through the ways in which unsynced changes can survive.
func keeps(round int, seed uint64) faultfs.Keep {
	return []faultfs.Keep{
		faultfs.KeepNothing(), faultfs.KeepTorn(seed), faultfs.KeepPrefix(seed), faultfs.KeepAll(),
	}[round%4]
}
