package clickhouse

import (
	"net/http"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

func (d *database) removal(t *testing.T) {
	const columns = "n UInt8, _partition Int32, _offset Int64"
	s := d.create(t, columns, plain)
	d.sql(t, "INSERT INTO %s VALUES (1, 0, 4), (2, 0, 5), (3, 1, 5)", s.Table)
	again := sinks.Redelivery{Topics: []string{"t"}, Spans: []sinks.Span{{Topic: "t", First: 5, Last: 9}}, Whole: true}
	statements := func(s *Settings) []string {
		return bulktest.Open(t, s, fields()).(sinks.RepeatFinder).Removal(t.Context(), again).Statements
	}
	for _, statement := range statements(s) {
		d.sql(t, "%s", statement)
	}
	d.holds(t, s, "1 0 4 3 1 5")
	for _, unfit := range []*Settings{d.create(t, columns, "SummingMergeTree ORDER BY n"), d.create(t, "n UInt8", plain)} {
		if got := statements(unfit); got != nil {
			t.Errorf("%q could delete other rows", got)
		}
	}
}

func TestARemovalSaysWhyTheTableWasNotRead(t *testing.T) {
	s := defaults()
	s.Table = "t"
	s.URL = bulktest.Serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	removal := bulktest.Make(t, s, fields()).(sinks.RepeatFinder).Removal(t.Context(), sinks.Redelivery{})
	if !strings.Contains(removal.Note, "check the credentials") {
		t.Errorf("the note is %q", removal.Note)
	}
}
