package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"forebay/gateway/internal/node"
	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/peer"
	"forebay/replicate/state"
	"forebay/wal"
)

// TestTheLastDiskIsRepairedByItself: a cluster was recovered from one disk, whose snapshots still
// name three voters. A repair must go by the current voters.
func TestTheLastDiskIsRepairedByItself(t *testing.T) {
	_, config := lastDisk(t, `"lanes":[0],"cluster":1`)
	for _, args := range []string{
		"operator recover --yes-recover forebay -c " + config,
		"wal repair --yes-lose forebay --sink-has fast=0-1 -c " + config,
		"wal verify -c " + config,
	} {
		if code, out, say := forebay(t, "", strings.Fields(args)...); code != exitOK {
			t.Fatalf("forebay %s: exit code %d\n%s%s", args, code, out, say)
		}
	}
}

// After an interrupted recovery, lane 0 would go on alone, and lane 1 with the old cluster. So the
// node refuses to start and names the command that finishes the recovery.
func TestARecoveryThatEndsHalfWay(t *testing.T) {
	data, config := lastDisk(t, `"lanes":[0,1],"cluster":2`)
	second := filepath.Join(data, "lanes", "1")
	// The copy's stable.db says that it is lane 0.
	if err := os.CopyFS(second, os.DirFS(filepath.Join(data, "lanes", "0"))); err != nil {
		t.Fatal(err)
	}
	wants := func(code int, says, args string) {
		t.Helper()
		if got, out, say := forebay(t, "", strings.Fields(args+" -c "+config)...); got != code || !strings.Contains(out+say, says) {
			t.Fatalf("forebay %s: exit code %d\n%s%s", args, got, out, say)
		}
	}
	wants(exitFailure, "recovering lane 1", "operator recover --yes-recover forebay")
	_, out, say := forebay(t, "", "run", "-c", config)
	again := only(t, out+say, "forebay operator recover")
	if !strings.Contains(say, "a recovery of this data directory was interrupted: run `"+again+"` again, with the same --sink-has") {
		t.Error(say)
	}
	wants(exitFailure, "a recovery of this data directory was interrupted", "wal verify")
	if err := os.Remove(filepath.Join(second, "stable.db")); err != nil {
		t.Fatal(err)
	}
	if code, out, say := forebay(t, "forebay\n", strings.Fields(again)[1:]...); code != exitOK || !strings.Contains(out+say, "lane 1 resumes") {
		t.Fatalf("%s: exit code %d\n%s%s", again, code, out, say)
	}
	wants(exitOK, "intact", "wal verify")
}

// lastDisk returns the data directory and configuration of the first of three nodes. lanes is the
// end of its node.json.
func lastDisk(t *testing.T, lanes string) (data, config string) {
	t.Helper()
	data = t.TempDir()
	synctest.Test(t, func(t *testing.T) { lastOfThree(t, data) })
	config = filepath.Join(t.TempDir(), "forebay.toml")
	text := fmt.Sprintf("[node]\ndataDir = %q\nhttp = \"127.0.0.1:0\"\n[receiver.kafka]\nbrokers = [\"127.0.0.1:1\"]\ntopics = [\"t\"]\n[sinks.out.stdout]\n", data)
	id := `{"version":1,"node":"n1","gateway":"forebay","incarnation":"01000000000000000000000000000000",` + lanes + `}`
	if err := errors.Join(os.WriteFile(config, []byte(text), 0o600), os.WriteFile(filepath.Join(data, "node.json"), []byte(id), 0o600)); err != nil {
		t.Fatal(err)
	}
	return data, config
}

// lastOfThree runs three nodes until the first has a snapshot in data, and stops them.
func lastOfThree(t *testing.T, data string) {
	quiet := slog.New(slog.DiscardHandler)
	ctx, cancel := context.WithCancel(t.Context())
	leads := make(chan *testLane, 3)
	dirs := []string{filepath.Join(data, "lanes", "0"), t.TempDir(), t.TempDir()}
	var voters []peer.Identity
	var nets []*raft.InmemTransport
	for i := range dirs {
		voters = append(voters, peer.Identity{Node: fmt.Sprintf("n%d", i+1), Incarnation: [16]byte{1}})
		_, net := raft.NewInmemTransport(peer.AddressOf(voters[i]))
		for k, other := range nets {
			net.Connect(peer.AddressOf(voters[k]), other)
			other.Connect(peer.AddressOf(voters[i]), net)
		}
		nets = append(nets, net)
	}
	var ends []func() error
	for i, dir := range dirs {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		log, err := wal.Open(wal.Config{Dir: dir, Logger: quiet})
		if err != nil {
			t.Fatal(err)
		}
		lane, err := replicate.Open(replicate.Config{
			NodeID: voters[i].Node, Incarnation: voters[i].Incarnation, Gateway: "forebay", Lanes: 1, Dir: dir, Store: log,
			Voters: voters, SnapshotEntries: 10, Logger: quiet,
			Connect: func(peer.Elects) (raft.Transport, error) { return nets[i], nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		over := make(chan error, 1)
		go func() {
			over <- lane.Lead(ctx, func(_ context.Context, term *replicate.Term) { leads <- &testLane{t: t, lane: lane, term: term} })
		}()
		ends = append(ends, func() error { _ = <-over; return errors.Join(lane.Close(context.Background()), log.Close()) })
	}
	l := <-leads
	l.must(l.term.AddSink(ctx, "fast", "f", false))
	l.must(l.term.SetBases(ctx, []record.Base{{Topic: "t", TopicID: laneTopic}}))
	for newest := (replicate.Newest{}); newest.Index == 0; {
		l.append(0, 1, 10)
		l.cut()
		time.Sleep(time.Second) // for the others
		var err error
		newest, err = replicate.NewestSnapshot(dirs[0])
		l.must(err)
	}
	cancel()
	for _, end := range ends {
		l.must(end())
	}
}

// TestASinkKnowsMoreThanTheLastDisk: the log does not know that the sink has its last batch. The
// start fails and names the command that helps.
func TestASinkKnowsMoreThanTheLastDisk(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	sink := "[sinks.files]\n[sinks.files.file]\ndir = \"" + d.path("files") + "\"\n"
	stop := d.run(sink)
	d.produce(0, "a")
	d.awaitSinks("idle", 2, "files")
	stop()
	forgetDones(t, d.path("data/lanes/0"))
	config := "-c " + d.path("forebay.toml")
	code, out, say := forebay(t, "", strings.Fields("operator recover --yes-recover forebay "+config)...)
	if code != exitOK || !strings.Contains(out, "--sink-has NAME=BATCH") {
		t.Fatalf("recover: exit code %d\n%s%s", code, out, say)
	}
	d.anywhere()
	code, _, say = forebay(t, "", strings.Fields("run "+config)...)
	_, remedy, _ := strings.Cut(say, "`forebay ")
	remedy, _, named := strings.Cut(remedy, "`")
	if code != exitFailure || !strings.Contains(say, "ahead of the log") || !named {
		t.Fatalf("run: exit code %d\n%s", code, say)
	}
	remedy = strings.Replace(remedy, "-c FILE", config, 1) + " --yes-lose forebay"
	if code, out, say := forebay(t, "", strings.Fields(remedy)...); code != exitOK {
		t.Fatalf("forebay %s: exit code %d\n%s%s", remedy, code, out, say)
	}
	d.move()
	stop = d.run(sink)
	d.produce(0, "b")
	d.awaitSinks("idle", 1_000_003, "files")
	stop()
}

// forgetDones truncates a log just before its first done entry.
func forgetDones(t *testing.T, dir string) {
	t.Helper()
	log, err := node.OpenStoppedLog(dir, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	for i := first; i <= last; i++ {
		var l raft.Log
		if err := log.GetLog(i, &l); err != nil {
			t.Fatal(err)
		}
		if l.Type != raft.LogCommand {
			continue
		}
		if entry, err := state.Decode(l.Data); err != nil {
			t.Fatal(err)
		} else if _, done := entry.(state.Done); done {
			if err := log.DeleteRange(i, last); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatal("no sink has anything")
}
