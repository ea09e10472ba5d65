package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
)

// drainSays runs a command, checks its exit code and some phrases, and returns all its output.
func (d *harness) drainSays(line string, want int, phrases ...string) string {
	d.t.Helper()
	out, errs, code := d.command(line)
	d.t.Logf("$ forebay %s\n%s%s", line, errs, out)
	if code != want || !containsAll(out+errs, phrases) {
		d.t.Fatalf("exit code %d; want %d, and %q", code, want, phrases)
	}
	return out + errs
}

// runUncut starts a node that makes no cut by itself. Its sink "files" refuses what is no JSON.
func (d *harness) runUncut(refused string) (stop func()) {
	d.t.Helper()
	d.configure(fmt.Sprintf("[sinks.files]\nrefused = %q\nfile = { dir = %q, encoding = \"json\" }\n[sinks.other.file]\ndir = %q\n",
		refused, d.path("files"), d.path("other")))
	d.edit(`"100ms"`, `"1h"`)
	stop = d.start()
	d.produce(0, "1", "no JSON", "3")
	d.await("the records to be in the log", func() bool { return d.next(0) == 3 })
	return stop
}

func (d *harness) wantDrainedLines(sink string, want int) {
	d.t.Helper()
	names, _ := filepath.Glob(filepath.Join(d.path(sink), "batch-*.jsonl"))
	lines := 0
	for _, name := range names {
		text, _ := os.ReadFile(name)
		lines += strings.Count(string(text), "\n")
	}
	if lines != want {
		d.t.Errorf("sink %s has %d records, want %d", sink, lines, want)
	}
}

// TestADrainDeliversTheLastBatchAndCommits: HARD-CASES 131.
func TestADrainDeliversTheLastBatchAndCommits(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	stop := d.runUncut("sink:other")
	if said := d.drainSays("offsets set clicks --to earliest --dry-run", exitOK); !strings.HasSuffix(said, "again: files\n") {
		t.Error("only the sink files gets the topic")
	}
	d.drainSays("drain --dry-run", exitOK, "nothing was changed")
	d.drainSays("drain --undo --dry-run", exitOK, "0 of 1")
	d.drainSays("drain", exitOK, "stop the nodes", "`forebay operator adopt -c FILE`")
	d.wantDrainedLines("files", 2)
	d.wantDrainedLines("other", 1)
	commits, err := kadm.NewClient(d.cl).FetchOffsets(t.Context(), "forebay")
	if c, _ := commits.Lookup("clicks", 0); err != nil || c.At != 3 || !strings.Contains(c.Metadata, "safe=3 ") {
		t.Errorf("Kafka has the commit %+v: %v", c, err)
	}

	d.produce(0, "4")
	stop()
	d.start()
	d.drainSays("status", exitOK, "The gateway is drained", "drain --undo")
	if metrics := d.get("/metrics"); !strings.Contains(metrics, `forebay_intake_drained{lane="0"} 1`) {
		t.Error("the metrics do not show the drain")
	}
	d.drainSays("drain -o json", exitOK, `"drained": true`)
	d.wantDrainedLines("files", 2)

	d.drainSays("drain --undo", exitOK)
	if _, err := d.client.Drain(t.Context(), api.DrainOrder{Continue: true}); !strings.Contains(fmt.Sprint(err), "undone") {
		t.Errorf("a command that still waits gets %v", err)
	}
	d.await("the intake to go on", func() bool { return d.next(0) == 4 })
	d.drainSays("drain", exitOK)
	d.wantDrainedLines("files", 3)
}

// TestADrainOfSpareLanesWaitsForKafka has three lanes for two partitions.
func TestADrainOfSpareLanesWaitsForKafka(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	stop := d.run(fmt.Sprintf("[cluster]\nlanes = 3\npeers.n1 = %q\n[sinks.files.file]\ndir = %q\n", freeAddress(t), d.path("files")))
	d.drainSays("drain", exitOK)
	d.produce(0, "waits in Kafka")
	d.kafka.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	_, err := d.client.DrainAndAwait(ctx, func(now api.Drain) {
		if strings.Contains(fmt.Sprint(now.Delays), "committing offsets") {
			interrupt()
		}
	})
	if !errors.Is(err, apiclient.ErrWaitEnded) {
		t.Errorf("a drain without Kafka ends with %v", err)
	}
	stop()
	d.wantDrainedLines("files", 0)
}

func TestADrainNamesWhatIsInItsWay(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	stop := d.runUncut("park")
	d.drainSays("sinks pause files", exitOK)
	d.statusNames("forebay sinks resume files")
	said := d.drainSays("drain", exitFailure, "Sink files is paused", "ingestion remains paused")
	d.drainSays("drain --dry-run", exitFailure, "Sink files is paused")
	wants(t, exitOK, only(t, said, "forebay sinks resume"))
	parked := d.drainSays("drain", exitFailure, "Parked records (1) would be lost with the log")

	stop()
	d.edit(`"json"`, `"utf8"`)
	d.edit("[sinks.other.file]\ndir", "# dir")
	d.start()
	said = d.drainSays("drain", exitFailure, "Sink other is no longer configured")
	wants(t, exitOK, only(t, said, "forebay sinks remove"))
	wants(t, exitOK, only(t, parked, "forebay parked redrive"))
	d.drainSays("drain", exitOK)
	d.wantDrainedLines("files", 3)
}

// TestADrainUnderLoadOutlastsAFailOver: every acknowledged post is delivered when the command
// returns, and a new leader takes no other.
func TestADrainUnderLoadOutlastsAFailOver(t *testing.T) {
	g := newPostGateway(t, 3, postFiles)
	for _, n := range g.nodes {
		n.edit(`"500ms"`, `"1h"`)
		n.start()
	}
	n2 := g.nodes[1]
	n2.post("first", "0")
	var stored atomic.Int64
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for c := range 6 {
		clients.Go(func() {
			client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
			for i := 0; t.Context().Err() == nil; {
				a := postTo(t.Context(), client, "http://"+n2.listen, strings.NewReader("1"), "Idempotency-Key", fmt.Sprint(c, "-", i))
				if a.Code == http.StatusOK {
					i++
					stored.Add(1)
				} else if a.Code == http.StatusServiceUnavailable && strings.Contains(a.Error, "drained") {
					return
				}
			}
		})
	}
	g.await("posts are stored", func() bool { return stored.Load() > 50 })
	if said := g.command("drain", "--addr", n2.admin); !strings.Contains(said, "a new log will store a retried HTTP request a second time") {
		t.Errorf("no warning in:\n%s", said)
	}
	delivered := len(g.delivered(0))
	clients.Wait()
	if want := int(stored.Load()) + 1; delivered != want {
		t.Errorf("%d records were delivered, and %d acknowledged", delivered, want)
	}

	status, err := apiclient.New(n2.admin, "").Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	dead, left := g.nodes[0], n2
	for i, n := range g.nodes {
		if n.name == status.Lanes[0].Leader {
			dead, left = n, g.nodes[(i+1)%3]
		}
	}
	dead.kill()
	g.await("the new leaders are drained", func() bool {
		d, _ := apiclient.New(left.admin, "").Drain(t.Context(), api.DrainOrder{Continue: true})
		return d.Drained
	})
	if a := left.post("first", "0"); !a.Repeated {
		t.Errorf("a repeat gets %+v", a)
	}
	g.command("drain", "--undo", "--addr", left.admin)
	if a := left.post("last", "2"); a.Code != http.StatusOK {
		t.Errorf("a post after the drain gets %+v", a)
	}
}
