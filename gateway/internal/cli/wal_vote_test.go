package cli

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"forebay/wal"
)

// TestANodeGoesOnWithoutItsTermAndVote follows an operator: the node does not start, verify says
// why, and repair helps. The sink then gets the next batch under the next number.
func TestANodeGoesOnWithoutItsTermAndVote(t *testing.T) {
	d := newHarness(t)
	path := d.path("data/lanes/0/stable.db")
	sink := "[sinks.files]\n[sinks.files.file]\ndir = \"" + d.path("files") + "\"\n"
	seq := uint64(1)
	deliver := func() {
		t.Helper()
		d.move()
		stop := d.run(sink)
		d.produce(0, "a")
		seq++
		d.awaitSinks("idle", seq, "files")
		stop()
	}
	deliver()
	older, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name string
		hurt func() error
		says string
	}{
		{"older", func() error { return os.WriteFile(path, older, 0o600) }, "the file records term "},
		{"gone", func() error { return os.Remove(path) }, "the file is missing"},
		{"flipped", func() error {
			text, err := os.ReadFile(path)
			for i := range text {
				text[i] ^= 1
			}
			return errors.Join(err, os.WriteFile(path, text, 0o600))
		}, "invalid database"},
	} {
		if c.name == "older" {
			deliver() // in a later term
		}
		if err := c.hurt(); err != nil {
			t.Fatal(err)
		}
		d.anywhere()
		var log bytes.Buffer
		if code := (&program{out: &log, err: &log}).run(bounded(t), []string{"run", "-c", d.path("forebay.toml")}); code != exitFailure ||
			!strings.Contains(log.String(), c.says) || !strings.Contains(log.String(), "`forebay wal repair -c "+d.path("forebay.toml")+"`") {
			t.Fatalf("%s: run ends with %d:\n%s", c.name, code, log.String())
		}
		if out, errs, code := d.command("wal verify -c " + d.path("forebay.toml")); code != exitFailure || !strings.Contains(out, c.says) {
			t.Errorf("%s: verify: exit code %d\n%s%s", c.name, code, out, errs)
		}
		if out, errs, code := d.command("wal repair -c " + d.path("forebay.toml")); code != exitOK {
			t.Fatalf("%s: repair: exit code %d\n%s%s", c.name, code, out, errs)
		}
		if out, errs, code := d.command("wal verify -c " + d.path("forebay.toml")); code != exitOK {
			t.Errorf("%s: verify after the repair: exit code %d\n%s%s", c.name, code, out, errs)
		}
		deliver()
	}
}

// TestALogWithoutItsSnapshotsIsNotWhole: a node does not start on a trimmed log without a
// snapshot.
func TestALogWithoutItsSnapshotsIsNotWhole(t *testing.T) {
	data := t.TempDir()
	log, err := wal.Open(wal.Config{Dir: filepath.Join(data, "lanes", "0"), SnapshotIndex: 40, SnapshotTerm: 1})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(log.StoreLog(&raft.Log{Index: 41, Term: 1, Type: raft.LogNoop}), log.Close()); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"verify", "repair"} {
		code, out, say := forebay(t, "", "wal", command, "--data-dir", data)
		if code != exitFailure || !strings.Contains(out+say, "no intact snapshot") || !strings.Contains(out+say, "Restore the snapshots") {
			t.Errorf("%s: %d\n%s%s", command, code, out, say)
		}
	}
}
