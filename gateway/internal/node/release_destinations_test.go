package node

import (
	"archive/zip"
	"os"
	"slices"
	"testing"
	"time"
)

// destinationsData holds the data directory of a single 0.2 node, and the destinations of its four
// exactly-once sinks. "files" and "rows" take every record, and are paused before the last batch.
// "views" and "seen" take one topic, which had no records after the first batch. Release 0.2
// leaves no trace of a batch that is empty for a sink. Never change this archive.
const destinationsData = "testdata/destinations-0.2.zip"

// Destinations of the last release count as complete, even at another path. The node compares them
// with the log from the next delivery on.
func TestTheDestinationsOfTheLastRelease(t *testing.T) {
	t.Parallel()
	archive, err := zip.OpenReader(destinationsData)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	p := newPlace(t, nil, "clicks", "views")
	// The batches are as old as the archive, and must not expire.
	p.retention = 250 * 365 * 24 * time.Hour
	if err := os.CopyFS(p.dir, archive); err != nil {
		t.Fatal(err)
	}
	p.sinks += p.fileSink("views", `topics = ["views"]`) + p.rowsSink("rows.db", "") + "[sinks.seen]\ntopics = [\"views\"]\n" +
		"[sinks.seen.mapping]\ncolumns = [ { name = \"v\", value = 'string(value)' } ]\n[sinks.seen.sqlite]\npath = \"" + p.path("rows.db") + "\"\ntable = \"seen\"\n"
	had := slices.Concat(numbers(100, 10), numbers(0, 30))
	check := func(want []string) {
		t.Helper()
		p.wantValues("files", want)
		p.wantValues("views", numbers(100, 10))
		if got := p.rows("rows.db"); !slices.Equal(got, want) {
			t.Errorf("the rows are %q, want %q", got, want)
		}
	}
	check(had)
	p.copied("files", "copy/files")
	for round := range 2 {
		r := p.start()
		r.awaitLead()
		for _, sink := range []string{"files", "rows"} {
			if err := r.PauseSink(t.Context(), sink, false); err != nil {
				t.Fatal(err)
			}
		}
		r.awaitCaughtUp()
		for _, s := range r.lane0().Sinks {
			if s.LastError != "" {
				t.Errorf("round %d: %+v", round, s)
			}
		}
		r.stop()
		check(append(had, numbers(30, 10)...))
		if said := r.logs.lines("restored from a copy"); len(said) != round {
			t.Errorf("round %d: the log says %q", round, said)
		}
		if round == 0 {
			p.move("files", "gone")
			p.move("copy/files", "files")
		}
	}
}
