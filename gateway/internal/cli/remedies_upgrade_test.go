package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"forebay/internal/api/apiclient"
	"forebay/replicate/state"
	"forebay/wal"
)

// TestRemediesForRecordsParkedBeforeAnUpgrade: a cluster at version 0.2 parks its dead letters.
// The command in the log sends them on once the last node runs this version.
func TestRemediesForRecordsParkedBeforeAnUpgrade(t *testing.T) {
	t.Parallel()
	nodes := withDeadLetters(t)
	var running []*process
	start := func(some ...*harness) {
		for _, d := range some {
			running = append(running, d.logged())
		}
	}
	stop := func() {
		for _, p := range running {
			if _, err := p.stop(); err != nil {
				t.Error(err)
			}
		}
		running = nil
	}
	start(nodes...)
	for _, d := range nodes {
		d.awaitReady()
	}
	stop()

	// The node with the longest log wins the election. The version cannot rise while one is away.
	slices.SortFunc(nodes, func(a, b *harness) int {
		x, y := a.lastEntry(), b.lastEntry()
		return cmp.Or(cmp.Compare(x.Term, y.Term), cmp.Compare(x.Index, y.Index))
	})
	away, present := nodes[0], nodes[1:]
	nodes[2].recordVersion("0.2")
	start(present...)
	away.produce(0, "no number")
	var said string
	var teller *harness
	away.await("the log to say that records are parked", func() bool {
		for _, teller = range present {
			if said = teller.logLine("dead letters require version 0.3"); said != "" {
				return true
			}
		}
		return false
	})
	teller.await("the record to be parked", func() bool {
		out, _, _ := teller.command("parked list")
		return strings.Contains(out, "clicks")
	})
	start(away)
	teller.await("the upgrade to end", func() bool {
		// This sink has nothing parked.
		_, _, code := teller.command("parked redrive --all --sink files")
		return code == exitOK
	})
	// The lead may be on its way back to the preferred node.
	redrive := teller.addressed(only(t, said, "forebay parked redrive"))
	if out := teller.led(exitOK, redrive); !strings.Contains(out, "parked records redriven: 1") {
		t.Error(out)
	}
	teller.await("the dead letter", func() bool { // the lead may have moved
		return slices.ContainsFunc(nodes, func(d *harness) bool { return d.delivered("no number") > 0 })
	})
	stop()
}

// withDeadLetters configures three nodes of one lane. Their sink refuses what is no number, and
// sends it to the textSink.
func withDeadLetters(t *testing.T) []*harness {
	t.Helper()
	first := newHarness(t)
	taken := freeAddresses(t, 6)
	var nodes []*harness
	for i, address := range taken[3:] {
		d := &harness{t: t, dir: t.TempDir(), address: address, client: apiclient.New(address, ""), kafka: first.kafka, cl: first.cl}
		d.configure(fmt.Sprintf(`[cluster]
insecure = true
lanes = 1
peers = { n1 = %q, n2 = %q, n3 = %q }
[sinks.numbers]
refused = "sink:files"
mapping = { value = 'string(int(value))' }
stdout = {}
[sinks.files]
topics = []
delivery = "at-least-once"
%s`, taken[0], taken[1], taken[2], d.textSink()))
		d.withNode(fmt.Sprintf("id = \"n%d\"\n", i+1))
		nodes = append(nodes, d)
	}
	return nodes
}

// lastEntry reads the end of the log of a stopped node.
func (d *harness) lastEntry() (last raft.Log) {
	d.t.Helper()
	log, err := wal.Open(wal.Config{Dir: d.path("data/lanes/0")})
	if err != nil {
		d.t.Fatal(err)
	}
	index, err := log.LastIndex()
	if err := errors.Join(err, log.GetLog(index, &last), log.Close()); err != nil {
		d.t.Fatal(err)
	}
	return last
}

// recordVersion appends the cluster's version to the log of a stopped node.
func (d *harness) recordVersion(version string) {
	d.t.Helper()
	last := d.lastEntry()
	log, err := wal.Open(wal.Config{Dir: d.path("data/lanes/0")})
	if err != nil {
		d.t.Fatal(err)
	}
	set := state.Encode(state.Set{Key: state.VersionKey, Value: version})
	entry := &raft.Log{Index: last.Index + 1, Term: last.Term, Type: raft.LogCommand, Data: set}
	if err := errors.Join(log.StoreLog(entry), log.Close()); err != nil {
		d.t.Fatal(err)
	}
}
