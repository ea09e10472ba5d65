package sqltest

import (
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
)

// namesColumn expects a refusal to name a column where a caller without access to records sees it.
func namesColumn(t *testing.T, refused record.Refusal, column, innocent string) {
	t.Helper()
	reason := record.Redact(refused.Reason)
	if !strings.Contains(reason, `"`+column+`"`) || (innocent != "" && strings.Contains(reason, `"`+innocent+`"`)) {
		t.Errorf("refused for %q, which must name column %q, and not %q", reason, column, innocent)
	}
}

// overflows has numbers that only the database finds too large.
func (c FieldCases) overflows(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE overflowing (id int PRIMARY KEY, hits bigint NOT NULL, sent bigint NOT NULL)")
	totals := sqlsink.Target{
		Table: "overflowing", Mode: sqlsink.Accumulate, Key: []string{"id"},
		Update: map[string]string{"hits": "hits + excluded.hits", "sent": "sent + excluded.sent"},
	}
	const half = "5000000000000000000"
	refused := Deliver(t, Open(t, c.sink(t, totals, ofJSON()), 1, 1), 1, 1, Lines(`{"id":1,"hits":`+half+`,"sent":`+half+`}`,
		`{"id":1,"hits":1,"sent":`+half+`}`, `{"id":1,"hits":`+half+`,"sent":1}`, `{"id":1,"hits":1,"sent":1}`), 1, 2)
	namesColumn(t, refused[0], "sent", "hits")
	namesColumn(t, refused[1], "hits", "sent")

	each := mapping.Config{Fields: "json", Each: "json(value)"}
	refused = Deliver(t, Open(t, c.sink(t, totals, each), 2, 2), 2, 2, Lines(`[{"id":2,"hits":1,"sent":1},{"id":1,"hits":1,"sent":`+half+`}]`), 0)
	namesColumn(t, refused[0], "sent", "")
	c.DB.Expect(t, "SELECT * FROM overflowing", "1|5000000000000000001|5000000000000000001")

	if c.DB.Flavor == nil {
		return // SQLite has no decimals that it could round up
	}
	c.DB.Exec(t, "CREATE TABLE rounded_up (net decimal(4,2), gross decimal(4,2))")
	refused = Deliver(t, Open(t, c.sink(t, insertInto("rounded_up"), ofJSON()), 1, 1), 1, 1, Lines(`{"net":99.991,"gross":99.999}`), 0)
	namesColumn(t, refused[0], "gross", "net")
}
