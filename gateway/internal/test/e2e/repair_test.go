package e2e_test

import (
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/replicate"
	"forebay/replicate/state"
	"forebay/wal"
)

// runbook runs a command of ops/RUNBOOK.md verbatim, and returns its output. The command must
// succeed. The argument stands fills in its placeholders, and answer is typed at its prompt.
func (g *gateway) runbook(line, answer string, stands map[string]string) string {
	g.t.Helper()
	if !strings.Contains(documented(g.t, "ops/RUNBOOK.md"), line) {
		g.t.Fatalf("ops/RUNBOOK.md does not say %q", line)
	}
	words := strings.Fields(line)
	for i, word := range words {
		if word == "FILE" {
			words[i] = g.path("forebay.toml")
		} else if with, ok := stands[word]; ok {
			words[i] = with
		}
	}
	cmd := exec.CommandContext(g.t.Context(), program(g.t), words[1:]...)
	cmd.Dir, cmd.Stdin = g.dir, strings.NewReader(answer+"\n")
	out, err := cmd.CombinedOutput()
	g.t.Logf("$ %s\n%s", strings.Join(words, " "), out)
	if err != nil {
		g.t.Fatal(err)
	}
	return string(out)
}

// sinks runs `forebay sinks …`, which must succeed.
func (g *gateway) sinks(args ...string) {
	g.t.Helper()
	if out, errs, code := g.command(append([]string{"sinks"}, args...)...); code != 0 {
		g.t.Fatalf("forebay sinks %v: exit code %d\n%s%s", args, code, out, errs)
	}
}

// This follows "The log is damaged" in ops/RUNBOOK.md, with a copy of the data directory. The
// copy's entries are imported. Nothing is lost, although Kafka has deleted all acknowledged
// records.
func TestADamagedLogIsMendedFromACopy(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 3)
	g := newNode(t, b.settings(topic))
	o, p := newOracle(g, b, topic), b.producer(topic, 60)
	g.up()
	g.sinks("pause", "files") // so that the damaged entries are undelivered
	p.send(t.Context(), 1500, mixed)
	o.expected.update()
	o.caughtUp(time.Minute)
	g.kill9()
	backup := g.path("copy")
	if err := os.CopyFS(backup, os.DirFS(g.dataDir())); err != nil {
		t.Fatal(err)
	}
	g.up()
	p.send(t.Context(), 1500, mixed)
	o.expected.update()
	o.caughtUp(time.Minute)
	g.kill9()
	b.deleteBelow(b.committed(g.settings.group))
	now, then := g.segments(0)[0], filepath.Join(backup, "lanes", "0", "log")
	flip(t, now, sizeOf(t, now)-sizeOf(t, filepath.Join(then, filepath.Base(now)))/2)
	if said, code := g.verify(0); code != 1 {
		t.Errorf("wal verify exits %d, and says:\n%s", code, said)
	}
	g.fails(1, "log is damaged")
	g.runbook("forebay wal export --data-dir COPY entries.fbx", "", map[string]string{"COPY": backup})
	g.runbook("forebay wal import -c FILE entries.fbx", "", nil)
	g.runbook("forebay wal verify -c FILE", "", nil)
	g.up()
	g.sinks("resume", "files")
	o.delivered(time.Minute)
	g.stop()
	o.verify()
}

func sizeOf(t *testing.T, path string) int64 {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// This repairs a damaged log without a copy of the data directory. The log is truncated before the
// damage, and Kafka is read again from there. The sink had nothing from beyond that point, so
// nothing is lost or repeated.
func TestADamagedLogIsCutAndReadAgain(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 3)
	g := newNode(t, b.settings(topic))
	o, p := newOracle(g, b, topic), b.producer(topic, 61)
	g.up()
	p.send(t.Context(), 1000, mixed)
	o.delivered(time.Minute)
	g.sinks("pause", "files")
	p.send(t.Context(), 1500, mixed)
	o.expected.update()
	o.caughtUp(time.Minute)
	g.kill9()
	flip(t, g.lastSegment(), 20_000)
	g.fails(1, "log is damaged")
	said := g.runbook("forebay wal repair -c FILE --lose-acknowledged", "forebay", nil)
	if !strings.Contains(said, topic+"/0 will be consumed from Kafka again, starting at offset ") {
		t.Errorf("it does not say from where Kafka is read again:\n%s", said)
	}
	g.runbook("forebay wal verify -c FILE", "", nil)
	g.up()
	g.sinks("resume", "files")
	p.send(t.Context(), 200, mixed)
	o.expected.update()
	o.complete(time.Minute)
	o.caughtUp(time.Minute)
	g.stop()
	o.verify()
}

// The end of the log is gone, with the sink's last batches. The node reports that the destination
// is ahead of the log, and --sink-has resolves that. Repeats were announced, and nothing is lost.
func TestASinkAheadOfARepairedLog(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 3)
	g := newNode(t, b.settings(topic))
	o, p := newOracle(g, b, topic), b.producer(topic, 62)
	g.up()
	p.send(t.Context(), 500, mixed)
	o.delivered(time.Minute)
	g.sinks("pause", "files")
	o.output.scan(t)
	had := o.output.last[0]
	newest := func() uint64 { all := o.batches(0); return all[len(all)-1].Seq }
	for range 6 { // these batches are later delivered back to back
		before := newest()
		p.send(t.Context(), 20, mixed)
		await.That(t, "a batch", func() bool { return newest() > before })
	}
	g.sinks("resume", "files")
	o.delivered(time.Minute)
	g.kill9()
	st := g.cutBeforeDelivery(had + 3)
	g.fails(1, "log is damaged")
	said := g.runbook("forebay wal repair -c FILE --lose-acknowledged", "forebay", nil)
	if !strings.Contains(said, "it may have received more batches") {
		t.Errorf("it does not say that the sink may have more:\n%s", said)
	}
	g.fails(1, "ahead of the log")
	last := record.BatchID{Seq: o.output.last[0]}
	g.runbook("forebay wal repair -c FILE --sink-has NAME=BATCH", "forebay",
		map[string]string{"NAME=BATCH": "files=" + last.String()})
	g.up()
	p.send(t.Context(), 200, mixed)
	o.expected.update()
	once := ledger{}
	await.That(t, "all records", func() bool {
		g.alive()
		o.output.scan(t)
		once = firstOnly(o.output.got)
		return once.count() >= o.expected.got.count()
	}, g.show)
	g.stop()
	o.output.unchanged(t)
	for p, entries := range o.output.got {
		pos, _ := st.Position(p.topic, p.partition)
		seen := map[int64]bool{}
		for _, e := range entries {
			if seen[e.offset] && e.offset < pos.Next {
				t.Errorf("%v: offset %d came twice, and the log still had it", p, e.offset)
			}
			seen[e.offset] = true
		}
	}
	once.sort()
	same(t, "what the sink has, each once, against Kafka", o.sorted(), once)
}

// firstOnly removes repeated records.
func firstOnly(all ledger) ledger {
	once := ledger{}
	for p, entries := range all {
		seen := map[int64]bool{}
		for _, e := range entries {
			if !seen[e.offset] {
				once.add(p, e)
			}
			seen[e.offset] = true
		}
	}
	return once
}

// cutBeforeDelivery truncates the log before the entry that records the delivery of batch seq. It
// returns the remaining state.
func (g *gateway) cutBeforeDelivery(seq uint64) *state.State {
	g.t.Helper()
	dir := filepath.Join(g.dataDir(), "lanes", "0")
	r, err := wal.Inspect(dir)
	if err != nil {
		g.t.Fatal(err)
	}
	entries := func(from uint64) iter.Seq2[*raft.Log, error] {
		return func(yield func(*raft.Log, error) bool) {
			for e, err := range r.Entries(from) {
				if !yield(&raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data}, err) {
					return
				}
			}
		}
	}
	var left *state.State
	for e, err := range r.Entries(r.First()) {
		if err != nil {
			g.t.Fatal(err)
		}
		st, err := replicate.Rebuild(dir, r.First(), e.Index, entries)
		if err != nil {
			g.t.Fatal(err)
		}
		if k, _ := st.Sink("files"); k.Cursor <= seq {
			left = st
			continue
		}
		last := filepath.Join(dir, "log", fmt.Sprintf("%020d", e.Segment))
		if err := os.Truncate(last, e.Offset); err != nil {
			g.t.Fatal(err)
		}
		for _, segment := range g.segments(0) {
			if segment > last {
				if err := os.Remove(segment); err != nil {
					g.t.Fatal(err)
				}
			}
		}
		return left
	}
	g.t.Fatalf("the sink never had batch %d", seq)
	return nil
}
