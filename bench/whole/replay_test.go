package whole

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/system"
)

// history is the scenario that is replayed, rewound or backfilled.
func history(t *testing.T) scenario {
	t.Helper()
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: delivers gigabytes of history; run it with `make bench NAME=replay` or `make bench NAME=backfill`")
	}
	return scenario{records: int(setting(t, "FOREBAY_BENCH_GB", 5) * 1e9 / 1024), size: 1024, partitions: 4, fill: letters}
}

// TestReplay writes one log into files twice: by a start after kill -9, and by `forebay replay`.
// Both begin with the log out of the page cache, and both clocks include the start of the process.
func TestReplay(t *testing.T) {
	s := history(t)
	h := newHarness(t)
	topic := h.fill(t, s)
	l := h.live(t, s, topic, true)
	l.until(t, "all records in the log", l.has(s.records))
	_ = l.processes[0].Signal(syscall.SIGKILL)
	<-l.processes[0].Done()

	table := "| way | s | MiB/s | CPU s per GiB | peak memory, MiB | lost, repeated |\n|---|---|---|---|---|---|\n"
	row := func(way, dir string, took time.Duration, u usage) {
		lost, repeated, err := count(filepath.Join(l.Dir, dir, "batch-*"), s.records)
		if err != nil || lost+repeated > 0 {
			t.Errorf("%s: %d lost, %d repeated, %v", way, lost, repeated, err)
		}
		mib := float64(s.bytes()) / (1 << 20)
		table += fmt.Sprintf("| %s | %.1f | %.0f | %.1f | %d | %d, %d |\n", way, took.Seconds(), mib/took.Seconds(),
			u.cpu*1024/mib, u.peak>>20, lost, repeated)
	}
	began := l.cool(t)
	l.begin(t)
	recovery := l.until(t, "all records in the files", func(context.Context) bool { return l.delivered(t) == l.bytes }).Sub(began)
	used := l.used(t)
	l.stop()
	row("recovery after a crash", "out0", recovery, used)

	l.edit(t, "/out0", "/again")
	began = l.cool(t)
	used = l.replay(t)
	replay := time.Since(began)
	row("replay", "again", replay, used)
	publish(t, "replay", fmt.Sprintf("\n%.2f GB into files. The replay has %.2f of the recovery's rate:\n\n%s",
		float64(s.bytes())/1e9, recovery.Seconds()/replay.Seconds(), table))
}

// replay runs the command to its end. It polls the peak memory, because the figure of wait4
// includes that of the parent.
func (l *live) replay(t *testing.T) (used usage) {
	t.Helper()
	cmd := exec.Command(l.Forebay, "replay", "-c", l.config(), "--sink", "files0", "--from", "oldest", "--to", "end")
	running, err := start([]*exec.Cmd{cmd}, l.Dir)
	if err != nil {
		t.Fatal(err)
	}
	for poll := time.Tick(pollInterval); running.ended() == nil; <-poll {
		if now, err := running.usage(); err == nil {
			used = now
		}
	}
	if !cmd.ProcessState.Success() {
		t.Fatalf("the replay failed:\n%s", running[0].said())
	}
	return used
}

// cool removes the sink's directory, and drops the log from the page cache. It returns the time.
func (l *live) cool(t *testing.T) time.Time {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(l.Dir, "out0")); err != nil {
		t.Fatal(err)
	}
	syscall.Sync()
	err := filepath.WalkDir(filepath.Dir(l.config()), func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		system.Forget(f)
		return f.Close()
	})
	if err != nil {
		t.Fatal(err)
	}
	return time.Now()
}

func (l *live) config() string { return l.commands[0].Args[3] }

// edit replaces pairs of texts in the configuration.
func (l *live) edit(t *testing.T, pairs ...string) {
	t.Helper()
	text, err := os.ReadFile(l.config())
	if err == nil {
		err = os.WriteFile(l.config(), []byte(strings.NewReplacer(pairs...).Replace(string(text))), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// rewoundSinks gives the history to a table, with one narrow row for each record. The files get
// the other topic.
const rewoundSinks = `[sinks.table]
topics = [%q]
mapping.columns = [{ name = "p", value = "partition" }, { name = "o", value = "offset" }, { name = "size", value = "len(value)" }]
sqlite = { path = %q, table = "records" }

[sinks.files0]
topics = [%q]
[sinks.files0.file]`

// TestRewind rewinds a SQLite sink through its whole history. Meanwhile a file sink gets 20,000
// records a second. The delay runs from a record's due time at the producer until it is in a file.
func TestRewind(t *testing.T) {
	const perSecond, calm = 20_000, 5 * time.Second
	s := history(t)
	h := newHarness(t)
	old := h.fill(t, s)
	j := h.job(t, s, h.fill(t, scenario{size: s.size, partitions: s.partitions}))
	p, err := forebay{}.plan(j)
	if err != nil {
		t.Fatal(err)
	}
	l := &live{plan: p, job: j, client: apiclient.New(j.address(1), "")}
	l.edit(t, "topics  = [", fmt.Sprintf("topics  = [%q, ", old),
		"[sinks.files0.file]", fmt.Sprintf(rewoundSinks, old, filepath.Join(j.Dir, "table.db"), j.Topic))
	l.begin(t)
	defer l.stop()
	l.until(t, "the history in the table", l.tableHas(s.records))
	syscall.Sync()

	due := dueFrom(time.Now(), perSecond)
	ctx, end := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	var sent int
	producing.Go(func() { sent, _ = s.streamDuring(ctx, t, j, due) })
	defer producing.Wait()
	defer end()
	began := l.until(t, "a steady stream", func(context.Context) bool { return time.Since(due(0)) > warmTime+calm })
	for _, command := range []string{"sinks rewind table --to oldest", "sinks resume table --accept-repeats"} {
		args := append(strings.Fields(command), "--addr", j.address(1))
		if out, err := exec.CommandContext(ctx, j.Forebay, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
	took := l.until(t, "the history in the table again", l.tableHas(s.records)).Sub(began)
	end()
	producing.Wait()
	l.until(t, "all records in the files", func(context.Context) bool { return l.delivered(t) == int64(sent*(s.size+1)) })

	delays := l.filed(t, due, began)
	publish(t, "rewind", fmt.Sprintf("\nA file sink with %d records/s and batches of %v, while a SQLite sink is rewound:\n\n"+
		"| rewound, GB | s | delay: p50, p99, p99.9, ms | longest delay, intervals | peak memory, MiB |\n|---|---|---|---|---|\n"+
		"| %.2f | %.1f | %s | %.2f | %d |\n", perSecond, l.interval, float64(s.bytes())/1e9, took.Seconds(),
		quantiles(delays), slices.Max(delays).Seconds()/l.interval.Seconds(), l.used(t).peak>>20))
}

// tableHas returns a condition: the log has so many records, and no batch waits for the table.
func (l *live) tableHas(records int) func(context.Context) bool {
	return func(ctx context.Context) bool {
		status, err := l.client.Status(ctx)
		if err != nil || len(status.Lanes) == 0 {
			return false
		}
		logged := 0
		for _, p := range status.Lanes[0].Partitions {
			logged += int(max(0, p.Next))
		}
		return logged >= records && slices.ContainsFunc(status.Lanes[0].Sinks, func(k api.Sink) bool {
			return k.Name == "table" && k.Behind == 0
		})
	}
}
