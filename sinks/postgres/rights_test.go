package postgres

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// rightsOf03: the user may write only the tables of version 0.3. The sink delivers, and the advice
// of its warning works.
func rightsOf03(t *testing.T, d *sqltest.DB) {
	sqltest.Must(t, sqltest.Open(t, d.Sink(t, sqltest.Raw()), 1, 1).Close())
	d.Exec(t, "DROP TABLE forebay_positions", "CREATE ROLE narrow LOGIN", "GRANT USAGE ON SCHEMA "+d.Space+" TO narrow")
	for _, table := range []string{"raw", "forebay_sinks", "forebay_lanes", "forebay_ledger"} {
		d.Exec(t, "GRANT SELECT, INSERT, UPDATE, DELETE ON "+table+" TO narrow")
	}
	settings := settingsFor(d.Addr, d.Space, sqltest.Raw())
	settings.DSN = setting.Secret("postgres://narrow@" + d.Addr + "/postgres?sslmode=disable")
	var log bytes.Buffer
	sink, err := sqlsink.NewServer(settings.config(sinks.Env{Logger: slog.New(slog.NewJSONHandler(&log, nil))}))
	sqltest.Must(t, err)
	id := sqltest.Identity(2, 1)
	id.Positions = "before 1"
	sqltest.Must(t, sink.Open(sinks.AsProbe(t.Context()), id))
	sqltest.Must(t, sink.Close())
	log.Reset()
	sqltest.Must(t, sink.Open(t.Context(), id))
	sqltest.Deliver(t, sink, 2, 1, sqltest.Lines("a"))
	sqltest.Must(t, sink.Close())
	if marks, err := sink.(sinks.Adoptable).Marks(t.Context()); err != nil || marks[0] != (sinks.Mark{Term: 2, Next: 2}) {
		t.Errorf("the marks are %+v (%v), want one without positions", marks, err)
	}
	var warning struct{ Statement, Reason string }
	for lines := json.NewDecoder(&log); warning.Statement == ""; {
		sqltest.Must(t, lines.Decode(&warning))
	}
	if !strings.Contains(warning.Reason, "permission denied for schema") {
		t.Errorf("the warning does not say why the table is missing: %s", warning.Reason)
	}
	d.Exec(t, warning.Statement, "GRANT SELECT, INSERT, UPDATE ON forebay_positions TO narrow")
	id.Next.Seq, id.Positions = 2, "before 2"
	sqltest.Must(t, sink.Open(t.Context(), id))
	sqltest.Must(t, sink.Close())
	d.Expect(t, "SELECT next, positions FROM forebay_positions", "2|before 2")
}
