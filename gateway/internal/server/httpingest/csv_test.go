package httpingest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/receiver/httpin"
	"forebay/replicate/state"
)

func fileWith(csv config.PostedCSV, topics ...string) *config.File {
	f := new(config.File)
	f.Receivers = map[string]config.NamedReceiver{"web": {HTTP: &config.HTTPReceiver{CSV: csv, Topics: topics}}}
	return f
}

func TestCSVWarningsBeginAndEnd(t *testing.T) {
	start := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	first := CSVSighting{Receiver: "web", Topic: "web", At: start, Header: "a;b", Layout: 1, Names: 1}
	reordered, renamed, ambiguous := first, first, first
	reordered.Header, reordered.Layout = "b;a", 2
	renamed.Header, renamed.Layout, renamed.Names = "a;c", 3, 2
	ambiguous.AmbiguousColumn = "b"
	text, objects := config.PostedCSV{Rows: config.RowsText}, config.PostedCSV{Rows: config.RowsObjects}
	for name, c := range map[string]struct {
		second       CSVSighting
		posted, read config.PostedCSV
		after        time.Duration
		want         string
	}{
		"the same header":      {first, text, text, 0, ""},
		"reordered text":       {reordered, text, text, 0, "a;b b;a"},
		"a day later":          {reordered, text, text, headerWarningTime, ""},
		"accepted":             {reordered, text, config.PostedCSV{Rows: config.RowsText, AcceptHeaderChanges: true}, 0, ""},
		"objects since":        {reordered, text, objects, 0, ""},
		"reordered objects":    {reordered, objects, objects, 0, ""},
		"renamed objects":      {renamed, objects, objects, 0, "a;b a;c"},
		"ambiguous for a year": {ambiguous, objects, objects, 365 * 24 * time.Hour, "b"},
		"a separator since":    {ambiguous, objects, config.PostedCSV{Rows: config.RowsObjects, DecimalSeparator: "."}, 0, ""},
		"a text column since":  {ambiguous, objects, config.PostedCSV{Rows: config.RowsObjects, TextColumns: []string{"B"}}, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			stored := nextCSVHistory("", fileWith(c.posted), []CSVSighting{first})
			stored = nextCSVHistory(stored, fileWith(c.posted), []CSVSighting{c.second})
			shown := ""
			for _, w := range parseCSVHistory(stored).warnings(fileWith(c.read), start.Add(c.after)) {
				shown += w.AmbiguousColumn + w.OldHeader + " " + w.NewHeader
			}
			if got := strings.TrimSpace(record.Reveal(shown)); got != c.want || strings.Contains(record.Redact(shown), "a;b") {
				t.Errorf("got %q, want %q", shown, c.want)
			}
			if again := nextCSVHistory(stored, fileWith(c.posted), []CSVSighting{first, c.second, first}); again != stored {
				t.Errorf("alternating senders change the history from %s to %s", stored, again)
			}
		})
	}
}

func TestTheCSVHistoryOfManyTopicsFitsIntoAValue(t *testing.T) {
	var topics []string
	var seen []CSVSighting
	for i := range 250 {
		topics = append(topics, fmt.Sprint("topic", i))
		for layout := range uint64(2) {
			seen = append(seen, CSVSighting{Receiver: "web", Topic: topics[i], At: time.Unix(0, 0), Header: strings.Repeat("x", 120), Layout: layout})
		}
	}
	f := fileWith(config.PostedCSV{Rows: config.RowsText}, topics...)
	stored := nextCSVHistory("", f, seen)
	if got := len(parseCSVHistory(stored).warnings(f, time.Unix(0, 0))); got != len(topics) || len(stored) > state.MaxValue {
		t.Errorf("%d warnings in %d bytes", got, len(stored))
	}
}

func TestSightingsWaitForALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fileWith(config.PostedCSV{Rows: config.RowsText})
		stored, calls := "", 0
		r := newCSVReporter(func() string { return stored }, func() *config.File { return f }, func(_ context.Context, seen []CSVSighting) error {
			calls++
			if calls < 3 {
				return errors.New("no leader")
			}
			stored = nextCSVHistory(stored, f, seen)
			return nil
		})
		stop := r.start(t.Context())
		r.saw("web", httpin.CSVBody{Topic: "web", Header: "old", Layout: 1})
		for range 100 {
			r.saw("web", httpin.CSVBody{Topic: "web", Header: "new", Layout: 2})
			time.Sleep(csvReportPause)
		}
		stop()
		warnings := parseCSVHistory(stored).warnings(f, time.Now())
		if len(warnings) != 1 || record.Reveal(warnings[0].NewHeader) != "new" || calls != 3 {
			t.Errorf("after %d calls, the warnings are %+v", calls, warnings)
		}
	})
}
