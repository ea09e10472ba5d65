package mysql

import (
	"testing"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func upserts(t *testing.T, d *sqltest.DB) {
	dialed, err := d.Config(d.Addr, d.Space, sqltest.Raw(), sinks.Env{}).Dialect.Dial(t.Context(), sqlsink.Mark{})
	sqltest.Must(t, err)
	defer dialed.Close()
	tx := dialed.(*conn)
	for name, c := range map[string]struct{ table, rows, read, want, refused string }{
		"defaults": {
			table: "k INT PRIMARY KEY, a VARCHAR(9) NOT NULL DEFAULT '', b INT DEFAULT (k + 2), c INT AS (k), d DATETIME DEFAULT NOW()",
			rows:  "1,x,9,nil 1,?,?,? 2,x,?,nil 3,?,nil,?", read: "a, b, d > '2020-01-01'", want: "|3|1 x|4|NULL |NULL|1",
		},
		"generated ids": {
			table: "id INT AUTO_INCREMENT PRIMARY KEY, k INT UNIQUE, token CHAR(36) DEFAULT (UUID()) UNIQUE, a TEXT",
			rows:  "?,1,t,x 7,2,u,x ?,1,?,y nil,2,?,y 0,3,v,z ?,3,?,=", read: "*", want: "1|1|t|y 7|2|u|y 0|3|v|z",
		},
		"unchanged": {
			table: "a TEXT NOT NULL, k INT PRIMARY KEY, b INT DEFAULT 4, d DATETIME DEFAULT NOW()",
			rows:  "big,1,1,nil =,1,1,nil =,1,?,? big,2,1,? -nil,2,nil,nil =,2,2,?",
			read:  "a, b, d > '2020-01-01'", want: "big|4|1", refused: "REPLICA IDENTITY FULL",
		},
		"versions": {
			table: "k INT PRIMARY KEY, version INT, a TEXT",
			rows:  "1,5,a 1,5,tie 1,4,old 1,nil,old 1,3,= -1,4,nil 2,nil,a 2,1,b 3,5,a 4,5,a -3,nil,nil -4,5,nil",
			read:  "*", want: "1|5|tie 2|1|b",
		},
		"rounded versions": {
			table: "k INT PRIMARY KEY, version DATETIME", rows: "1,2024-06-10T06:13:20.6 -1,2024-06-10T06:13:20.6 2,nil", read: "k", want: "2",
		},
		"second index": {
			table: "k INT PRIMARY KEY, mail VARCHAR(9) UNIQUE, a TEXT", rows: "1,m,a 2,m,thief 1,n,b 3,m,c",
			read: "*", want: "1|n|b 3|m|c", refused: "a different key has the same value in a unique index: `mail`",
		},
		"duplicates": {
			table: "mail VARCHAR(9) PRIMARY KEY, k INT UNIQUE, a TEXT NOT NULL", rows: "m,1,a n,2,b n,1,c m,1,d o,3,nil",
			read: "*", want: "m|1|a n|2|b", refused: "cannot be null",
		},
		"deletes in order": {
			table: "k INT PRIMARY KEY, up INT, FOREIGN KEY (up) REFERENCES t (k)", rows: "2,nil 1,2 -2,nil -1,nil",
			read: "k", want: "2", refused: "foreign key",
		},
	} {
		t.Run(name, func(t *testing.T) {
			d.Exec(t, "DROP TABLE IF EXISTS t", "CREATE TABLE t ("+c.table+")")
			sqltest.Must(t, tx.Begin(t.Context()))
			defer func() { sqltest.Must(t, tx.Rollback(t.Context())) }()
			calls := sqltest.Upserts{Rows: c.rows, Refused: c.refused, IgnoreDuplicates: name == "duplicates"}.Write(t, tx)
			d.Expect(t, "SELECT "+c.read+" FROM t ORDER BY k", c.want)
			if name == "defaults" && calls != 1 {
				t.Errorf("the rows took %d statements, want 1", calls)
			}
		})
	}
	t.Run("widening", func(t *testing.T) {
		d.Exec(t, "CREATE TABLE w (n BIGINT UNSIGNED NOT NULL DEFAULT 3 COMMENT 'kept', id SERIAL)", "INSERT INTO w (n) VALUES (~0)")
		widen := func(name string) error {
			return tx.Alter(t.Context(), sqlsink.BriefRewrite, widening(t, tx, "w", name, "DECIMAL(30,2)"))
		}
		sqltest.Must(t, widen("n"))
		sqltest.Must(t, widen("n"))
		d.Expect(t, "SELECT n, is_nullable, column_default, column_comment FROM w, information_schema.COLUMNS "+
			"WHERE table_schema = DATABASE() AND column_name = 'n'", "18446744073709551615.00|NO|3.00|kept")
		if err := widen("id"); !sqlsink.Misfit.Is(err) {
			t.Errorf("widening a serial: got %v, want a misfit", err)
		}
	})
}
