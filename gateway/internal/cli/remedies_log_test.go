package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/replicate"
)

// withLog returns a harness whose node has delivered two records and is stopped. again restarts
// the node, and expects it to deliver a third.
func withLog(t *testing.T) (d *harness, again func()) {
	t.Helper()
	d = newHarness(t)
	sink := "[sinks.files]\ndelivery = \"at-least-once\"\n[sinks.files.file]\ndir = \"" + d.path("files") + "\"\n"
	stop := d.run(sink)
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "files")
	d.produce(0, "two")
	d.awaitSinks("idle", 3, "files")
	stop()
	return d, func() {
		t.Helper()
		d.move()
		stop := d.run(sink)
		d.produce(1, "three")
		d.await("a third record in the files", func() bool {
			names, _ := filepath.Glob(d.path("files/batch*"))
			return slices.ContainsFunc(names, func(name string) bool {
				text, err := os.ReadFile(name)
				return err == nil && strings.Contains(string(text), "\"partition\":1")
			})
		})
		stop()
	}
}

// wants types a command, which must end with the code.
func wants(t *testing.T, code int, command string) string {
	t.Helper()
	out, got := shell(t, command)
	if got != code {
		t.Fatalf("$ %s\nexit code %d, want %d\n%s", command, got, code, out)
	}
	return out
}

// only returns the message's single command with that beginning.
func only(t *testing.T, message, begins string) string {
	t.Helper()
	var found []string
	for _, command := range commandsIn(message) {
		if strings.HasPrefix(command, begins) && !slices.Contains(found, command) {
			found = append(found, command)
		}
	}
	if len(found) != 1 {
		t.Fatalf("%d commands %q in: %s", len(found), begins, message)
	}
	return found[0]
}

// flipped flips one bit in the middle of a file.
func flipped(path string) error {
	text, err := os.ReadFile(path)
	if err == nil {
		text[len(text)/2] ^= 4
		err = os.WriteFile(path, text, 0o600)
	}
	return err
}

// TestRemediesForADamagedLog: with a copy nothing is lost. Without one, the operator is told the
// cost. In both cases the commands in the messages are enough to go on.
func TestRemediesForADamagedLog(t *testing.T) {
	t.Parallel()
	t.Run("with a copy", func(t *testing.T) {
		t.Parallel()
		d, again := withLog(t)
		copied := copyData(t, d.path("data"))
		if err := flipped(segmentsOf(t, d.path("data"))[0]); err != nil {
			t.Fatal(err)
		}
		listed := wants(t, exitFailure, only(t, d.fails(), "forebay wal verify"))
		told := wants(t, exitFailure, lineWith(t, listed, "forebay wal repair"))
		export := filepath.Join(t.TempDir(), "entries.fbx")
		wants(t, exitOK, "forebay wal export --data-dir "+copied+" "+export)
		for _, command := range []string{lineWith(t, listed, "forebay wal import"), only(t, told, "forebay wal import")} {
			said := wants(t, exitOK, strings.Replace(command, "FILE", export, 1))
			wants(t, exitOK, only(t, said, "forebay wal verify"))
		}
		again()
	})
	t.Run("without", func(t *testing.T) {
		t.Parallel()
		d, again := withLog(t)
		if err := flipped(segmentsOf(t, d.path("data"))[0]); err != nil {
			t.Fatal(err)
		}
		listed := wants(t, exitFailure, only(t, d.fails(), "forebay wal verify"))
		told := wants(t, exitFailure, lineWith(t, listed, "forebay wal repair"))
		said := wants(t, exitOK, "echo forebay | "+only(t, told, "forebay wal repair"))
		wants(t, exitOK, only(t, said, "forebay wal verify"))
		again()
	})
	t.Run("of which a copy lacks what is bad", func(t *testing.T) {
		t.Parallel()
		d, again := withLog(t)
		if err := flipped(segmentsOf(t, d.path("data"))[0]); err != nil {
			t.Fatal(err)
		}
		export := filepath.Join(t.TempDir(), "entries.fbx")
		wants(t, exitFailure, "forebay wal export --data-dir "+d.path("data")+" "+export)
		said := wants(t, exitFailure, "forebay wal import -c "+d.path("forebay.toml")+" "+export)
		told := wants(t, exitFailure, only(t, said, "forebay wal repair"))
		wants(t, exitOK, "echo forebay | "+only(t, told, "forebay wal repair"))
		again()
	})
}

// lineWith returns a command that begins a line, without the explanation after it.
func lineWith(t *testing.T, text, begins string) string {
	t.Helper()
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, begins) {
			command, _, _ := strings.Cut(line, "    ")
			return command
		}
	}
	t.Fatalf("no line begins with %q:\n%s", begins, text)
	return ""
}

func TestRemediesForFilesBesideTheLog(t *testing.T) {
	t.Parallel()
	t.Run("a repair that was interrupted", func(t *testing.T) {
		t.Parallel()
		d, again := withLog(t)
		lane, place := d.path("data/lanes/0"), "quarantine/20260101T000000.000Z"
		err := errors.Join(os.MkdirAll(filepath.Join(lane, place, "new", "log"), 0o700),
			os.WriteFile(filepath.Join(lane, "repair"), fmt.Appendf(nil, `{"version":2,"quarantine":%q}`, place), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		wants(t, exitOK, only(t, d.fails(), "forebay wal repair"))
		again()
	})
	t.Run("term and vote", func(t *testing.T) {
		t.Parallel()
		d, again := withLog(t)
		if err := os.Remove(d.path("data/lanes/0/stable.db")); err != nil {
			t.Fatal(err)
		}
		message := d.fails()
		listed := wants(t, exitFailure, only(t, message, "forebay wal verify"))
		if lineWith(t, listed, "forebay wal repair") != only(t, message, "forebay wal repair") {
			t.Errorf("they name different commands: %s\n%s", message, listed)
		}
		said := wants(t, exitOK, only(t, message, "forebay wal repair"))
		wants(t, exitOK, only(t, said, "forebay wal verify"))
		again()
	})
	t.Run("term and vote of another", func(t *testing.T) {
		t.Parallel()
		d, again := withLog(t)
		path := d.path("data/lanes/0/stable.db")
		stable := replicate.StableFile{Dir: filepath.Dir(path), Node: "n2", Gateway: "forebay"}
		if _, err := stable.Renew(9, time.Now()); err != nil {
			t.Fatal(err)
		}
		listed := wants(t, exitFailure, only(t, d.fails(), "forebay wal verify"))
		if err := os.Rename(path, d.path("theirs.db")); err != nil { // as the message says
			t.Fatal(err)
		}
		wants(t, exitOK, only(t, listed, "forebay wal repair"))
		again()
	})
	t.Run("the log of the lane", func(t *testing.T) {
		t.Parallel()
		d, again := withLog(t)
		copied := copyData(t, d.path("data"))
		if err := os.RemoveAll(d.path("data/lanes/0")); err != nil {
			t.Fatal(err)
		}
		if message := d.fails(); !strings.Contains(message, "restore the entire data directory from an up-to-date copy") {
			t.Error(message)
		}
		if err := errors.Join(os.RemoveAll(d.path("data")), os.Rename(copied, d.path("data"))); err != nil {
			t.Fatal(err)
		}
		again()
	})
	t.Run("the log of the lane, which is given up", func(t *testing.T) {
		t.Parallel()
		d, again := withLog(t)
		if err := os.RemoveAll(d.path("data/lanes/0")); err != nil {
			t.Fatal(err)
		}
		wants(t, exitOK, only(t, d.fails(), "forebay operator adopt"))
		again()
	})
}
