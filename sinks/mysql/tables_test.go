package mysql

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"forebay/internal/base/setting"
	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func applicationTables(t *testing.T, f *sqltest.Flavor) {
	d := f.New(t)
	t.Run("Upserts", func(t *testing.T) { upserts(t, d) })
	t.Run("Writes", func(t *testing.T) { sqltest.Writes(t, d) })
	t.Run("Model", f.Model(false).Run)
	t.Run("Folds", func(t *testing.T) { folds(t, f) })
	t.Run("Regrouping", func(t *testing.T) { regrouping(t, f) })
	t.Run("WriteLock", func(t *testing.T) { describesBeforeTheLock(t, f.New(t)) })
	t.Run("Definition", func(t *testing.T) { cachedDefinition(t, f.New(t)) })
	t.Run("ChangeEvents", func(t *testing.T) { changeEvents(t, d) })
	t.Run("Namesakes", func(t *testing.T) { namesakes(t, d) })
	t.Run("Zones", func(t *testing.T) { zones(t, d) })
	t.Run("Alterations", func(t *testing.T) { alterations(t, f.New(t)) })
	t.Run("Partition", func(t *testing.T) {
		d.Exec(t, "CREATE TABLE parted (id INT) PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (10))")
		d.MissingPartition(t, "ALTER TABLE parted ADD PARTITION (PARTITION b VALUES LESS THAN (20))")
	})
	t.Run("LastID", func(t *testing.T) {
		d.Exec(t, "CREATE TABLE spent (serial TINYINT AUTO_INCREMENT PRIMARY KEY, id INT UNIQUE, s TEXT)", "INSERT INTO spent VALUES (127, 1, 'mine')")
		sink := d.Scripted(t, sqltest.ByID("spent"), "serial", "id", "s")
		sqltest.Temporary(t, <-sqltest.Start(t.Context(), sink, 1, 1, "?,2,other"))
		d.Expect(t, "SELECT * FROM spent", "127|1|mine")
	})
}

func namesakes(t *testing.T, d *sqltest.DB) {
	other := d.New(t)
	d.Exec(t, "CREATE TABLE orders (id INT)")
	other.Exec(t, "CREATE TABLE orders (id INT)")
	for _, name := range []string{"Orders", d.Space + ".orders", other.Space + ".orders"} {
		sink := d.Sink(t, sqlsink.Target{Table: name, Mode: sqlsink.Insert, Create: true}, "id=1")
		if err := sink.Open(t.Context(), sqltest.Identity(1, 1)); !sinks.IsPermanent(err) || !strings.Contains(err.Error(), `table = "orders"`) {
			t.Fatalf("%s: got %v, want the name that was meant", name, err)
		}
		d.Exec(t, "CREATE TABLE "+quote(name)+" (id INT)") // as version 0.3 did
		sqltest.Deliver(t, sqltest.Open(t, sink, 1, 1), 1, 1, sqltest.Lines("a"))
		d.Expect(t, "SELECT id FROM "+quote(name), "1")
	}
}

func zones(t *testing.T, d *sqltest.DB) {
	d.Exec(t, `CREATE TABLE raw (topic TEXT, "partition" INT, "offset" INT, "timestamp" TIMESTAMP(3) NULL, "key" BLOB, "value" BLOB,
		headers TEXT, created DATETIME DEFAULT CURRENT_TIMESTAMP)`)
	var log bytes.Buffer
	open := func(server, zone string) sinks.Sink {
		dsn := "root@tcp(" + d.Addr + ")/" + d.Space + "?time_zone='%2B" + server + "'"
		settings := Settings{DSN: setting.Secret(dsn), TimeZone: zone, Target: sqltest.Raw()}
		sink, err := settings.New(sinks.Env{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		sqltest.Must(t, err)
		t.Cleanup(func() { _ = sink.Close() })
		return sqltest.Open(t, sink, 1, 1)
	}
	open("00:00", "")
	open("08:00", "")
	sink := open("07:00", "Europe/Berlin")
	if said := log.String(); strings.Count(said, "time zone is not UTC") != 1 || !strings.Contains(said, "+08:00") {
		t.Errorf("want one warning, of +08:00:\n%s", said)
	}
	recs := sqltest.Lines("summer", "winter") // both are 02:30 in Berlin
	recs[0].Timestamp, recs[1].Timestamp = 1729989000_000, 1729992600_000
	sqltest.Deliver(t, sink, 1, 1, recs)
	d.Expect(t, `SELECT UNIX_TIMESTAMP("timestamp"), TIMESTAMPDIFF(MINUTE, UTC_TIMESTAMP(), created) BETWEEN 50 AND 120 FROM raw ORDER BY 1`,
		"1729989000.000|1 1729992600.000|1")
	if differ := readbacktest.Unmatched(t, sink.(readback.Source), recs); len(differ) > 0 {
		t.Errorf("an audit finds offsets %v changed", differ)
	}
}
