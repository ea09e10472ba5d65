package ledger

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// ledgerRecorder describes each change of forebay_ledger, without the time of an insert.
type ledgerRecorder struct {
	sqlmodel.Querier
	changes []string
}

func (r *ledgerRecorder) Exec(_ context.Context, query string, args ...any) error {
	verb, _, _ := strings.Cut(query, " ")
	if verb == "INSERT" {
		const atColumn = 7
		args = slices.Delete(args, atColumn, atColumn+1)
	}
	for _, arg := range args {
		verb += fmt.Sprint("|", arg)
	}
	r.changes = append(r.changes, verb)
	return nil
}

type plainDialect struct{ sqlmodel.Dialect }

func (plainDialect) Qualify(table string) string { return table }
func (plainDialect) Quote(name string) string    { return name }

// Released versions have stored these keys and texts, so they must never change. An insert lists target,
// log_id, lane, seq, gateway, sink, term and rows.
func TestNotesKeepTheirStoredForm(t *testing.T) {
	const (
		history = "{topic}||0|7745781025772594715"
		table   = "forebay_tables||0|1011978877882926194"
		opening = "forebay_opened|240cbf557309a668|3|0"
		earlier = "forebay_earlier|240cbf557309a668|0|8081526222388286640"
		release = "forebay_released|240cbf557309a668|3|8081526222388286640"
	)
	replaced := func(key, text string) []string {
		return []string{"DELETE|" + key, "INSERT|" + key + "|gw|" + text + "|7|0"}
	}
	layout := &sqlmodel.Layout{Target: sqlmodel.Target{Table: "{topic}"}, Dialect: plainDialect{}}
	id := sinks.Identity{Gateway: "gw", LogID: "log", Sink: "db", Lane: 3, Term: 7}
	notes := (&Lane{layout: layout, store: NewStore(layout), id: id, key: "Key"}).Notes()
	ctx, tx := t.Context(), new(ledgerRecorder)
	check := func(name string, err error, want ...string) {
		t.Helper()
		if err != nil || !slices.Equal(tx.changes, want) {
			t.Errorf("%s: got %q and error %v, want %q", name, tx.changes, err, want)
		}
		tx.changes = nil
	}

	check("awaited table", notes.putAwaited(ctx, tx), "INSERT|Key||0|0|gw|db|7|0")
	check("found table", notes.putFound(ctx, tx, foundTable), replaced("Key||0|1", "db")...)
	check("found totals", notes.putFound(ctx, tx, foundUnrestorableRows), replaced("Key||1|1", "db")...)
	check("found upserts", notes.putFound(ctx, tx, foundUpsertedRows), replaced("Key||2|1", "db")...)

	check("owner of a table", notes.putTable(ctx, tx, tableNote{Table: "Orders", Topic: "sales", Key: "Key"}),
		replaced(table, `{"table":"Orders","topic":"sales","key":"Key"}`)...)
	check("source of a table", notes.putSource(ctx, tx, sourceNote{Table: "Orders", Source: "db.shop.orders"}),
		replaced("forebay_sources|240cbf557309a668|0|1011978877882926194", `{"table":"Orders","source":"db.shop.orders"}`)...)
	check("opening", notes.putOpening(ctx, tx, 4), replaced(opening, `{"lanes":4}`)...)
	check("earlier topic", notes.putEarlierTopic(ctx, tx, "Sales"), replaced(earlier, `{"topic":"Sales"}`)...)
	check("release", notes.putRelease(ctx, tx, topicNote{Topic: "Sales", Lanes: 4}),
		replaced(release, `{"topic":"Sales","lanes":4}`)...)
	check("withdrawn release", notes.deleteRelease(ctx, tx, "Sales"), "DELETE|"+release)

	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	h := &History{Table: "Orders", Slow: []string{"a text"}}
	check("new history", notes.SaveHistory(ctx, tx, h), replaced(history, `alterations {"table":"Orders","slow":["a text"]}`)...)
	check("unchanged history", notes.SaveHistory(ctx, tx, h))
	*h = History{
		Table: "Orders", Running: []string{"b int"}, StartedAt: at, Failed: []string{"c int"},
		LockTimeouts: 2, LockedAt: at, saved: h.saved,
	}
	check("changed history", notes.SaveHistory(ctx, tx, h),
		`UPDATE|alterations {"table":"Orders","running":["b int"],"startedAt":"2026-01-02T03:04:05Z",`+
			`"failed":["c int"],"lockTimeouts":2,"lockedAt":"2026-01-02T03:04:05Z"}|`+history)
	*h = History{Table: "Orders", saved: h.saved}
	check("empty history", notes.SaveHistory(ctx, tx, h), "DELETE|"+history)
}
