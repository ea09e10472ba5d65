package mysql

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// cachedDefinition: a connection reads the columns again exactly when the table has changed.
func cachedDefinition(t *testing.T, d *sqltest.DB) {
	dialed, err := d.Config(d.Addr, d.Space, sqltest.Raw(), sinks.Env{}).Dialect.Dial(t.Context(), sqlsink.Mark{})
	sqltest.Must(t, err)
	defer dialed.Close()
	tx := dialed.(*conn)
	for _, step := range []struct {
		statement string
		reads     int
	}{
		{"CREATE TABLE raw (id INT AUTO_INCREMENT PRIMARY KEY, n SMALLINT)", 1},
		{"INSERT INTO raw (n) VALUES (1)", 0},
		{"ALTER TABLE raw MODIFY n INT", 1},
		{"ALTER TABLE raw ALTER n SET DEFAULT 1", 1},
		{"ALTER TABLE raw ADD UNIQUE (n)", 1},
		{"CREATE TRIGGER fires BEFORE UPDATE ON raw FOR EACH ROW SET NEW.n = 1", 1},
		{"DROP TRIGGER fires", 1},
		{"ALTER TABLE raw ADD FOREIGN KEY (n) REFERENCES raw (id)", 1},
		{"INSERT INTO raw (n) VALUES (NULL)", 0},
	} {
		d.Exec(t, step.statement)
		before := serverCount(t, d, "Com_show_fields")
		got, err := tx.Describe(t.Context(), "raw")
		sqltest.Must(t, err)
		if reads := serverCount(t, d, "Com_show_fields") - before; reads != step.reads {
			t.Errorf("%s: the columns were read %d times, want %d", step.statement, reads, step.reads)
		}
		want, err := tx.readDefinition(t.Context(), "raw")
		sqltest.Must(t, err)
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(detail{})); diff != "" {
			t.Errorf("%s (-stored +cached):\n%s", step.statement, diff)
		}
	}
}
