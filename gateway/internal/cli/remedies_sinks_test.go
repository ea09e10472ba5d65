package cli

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// TestRemediesForRemovingASink: each refusal names the next step, up to the last.
func TestRemediesForRemovingASink(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	sink := func(name string) string { return fmt.Sprintf("[sinks.%s.file]\ndir = %q\n", name, d.path(name)) }
	stop := d.run(sink("files") + sink("old") + sink("older"))
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "files", "old", "older")
	at := " --addr " + d.address
	if said := wants(t, exitFailure, "forebay sinks remove old --gives-up-from 0-2"+at); !strings.Contains(said, "delete it from the configuration file, reload the configuration, and then repeat the command") {
		t.Error(said)
	}
	stop()
	stop = d.run(sink("files"))
	said := wants(t, exitUsage, "forebay sinks remove old"+at)
	if !strings.Contains(said, "--gives-up-from BATCH") {
		t.Error(said)
	}
	listed := wants(t, exitOK, only(t, said, "forebay sinks list"))
	wants(t, exitOK, "forebay sinks remove old --gives-up-from "+rowOf(t, listed, "old")[1]+at)
	// Status names the whole command, here for a sink that is a batch behind.
	d.produce(0, "two")
	d.awaitSinks("idle", 3, "files")
	d.types(d.statusNames("forebay sinks remove older"))
	if listed := wants(t, exitOK, "forebay sinks list"+at); strings.Contains(listed, "\nold") {
		t.Errorf("a removed sink is listed:\n%s", listed)
	}
	stop()
}

// rowOf returns the cells of the table row that begins with first.
func rowOf(t *testing.T, table, first string) []string {
	t.Helper()
	for line := range strings.Lines(table) {
		if cells := strings.Fields(line); len(cells) > 0 && cells[0] == first {
			return cells
		}
	}
	t.Fatalf("no row %q:\n%s", first, table)
	return nil
}

// TestRemediesForTooManyParkedRecords: the sink goes on after a discard, or with a higher limit.
func TestRemediesForTooManyParkedRecords(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	sink := fmt.Sprintf("[sinks.files]\nrefused = \"park\"\n[sinks.files.file]\ndir = %q\n[sinks.files.mapping]\nvalue = 'split(value, \"|\")[1]'\n", d.path("files"))
	const limit = "[parked]\nmaxBytes = \"3KiB\"\n"
	stop := d.run(sink + limit)
	large := strings.Repeat("x", 2000) // has no second part
	d.produce(0, large)
	d.awaitSinks("idle", 2, "files")
	d.produce(0, large)
	d.awaitSinks("blocked", 2, "files")
	at := " --addr " + d.address
	said := wants(t, exitOK, "forebay sinks list"+at)
	if !strings.Contains(said, "discard parked records, raise the limit, or fix the destination") || !strings.Contains(said, "parked.maxBytes") {
		t.Error(said)
	}
	parked := wants(t, exitOK, "forebay parked list"+at)
	wants(t, exitOK, "forebay parked discard "+rowOf(t, parked, "1")[0]+at)
	wants(t, exitOK, "forebay sinks resume files"+at)
	d.awaitSinks("idle", 3, "files")
	d.produce(0, large)
	d.awaitSinks("blocked", 3, "files")
	stop()
	change(t, d.path("forebay.toml"), func(text []byte) []byte { return bytes.ReplaceAll(text, []byte("3KiB"), []byte("1MiB")) })
	stop = d.run(sink + strings.Replace(limit, "3KiB", "1MiB", 1))
	d.awaitSinks("idle", 4, "files")
	stop()
}
