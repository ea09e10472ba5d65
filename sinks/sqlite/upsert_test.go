package sqlite

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func sessionWith(t *testing.T, statements ...string) (*session, string) {
	t.Helper()
	path := dbPath(t)
	run(t, path, statements...)
	ses, err := dial(&Config{Path: path}, false)
	sqltest.Must(t, err)
	t.Cleanup(ses.close)
	return ses, path
}

func TestDescribeTellsWhatTheTableSupplies(t *testing.T) {
	ses, _ := sessionWith(t, `CREATE TABLE T (id INTEGER PRIMARY KEY, a VARCHAR(9) NOT NULL DEFAULT '', b INT REFERENCES T, c INT AS (b + 1), UNIQUE (a, c))`)
	stored, err := ses.Describe(t.Context(), "t")
	sqltest.Must(t, err)
	want := &sqlsink.Stored{
		Name: "T", Triggers: true,
		Columns: []sqlsink.StoredColumn{
			{Name: "id", Type: sqlsink.Type{Class: sqlsink.Int}, Nullable: true, HasDefault: true},
			{Name: "a", Type: sqlsink.Type{Class: sqlsink.Text}, HasDefault: true},
			{Name: "b", Type: sqlsink.Type{Class: sqlsink.Int}, Nullable: true},
			{Name: "c", Type: sqlsink.Type{Class: sqlsink.Int}, Nullable: true, Computed: true},
		},
		Unique: []sqlsink.Index{
			{Name: "sqlite_autoindex_T_1", Columns: []string{"a", ""}, Whole: true, Bytewise: true},
			{Name: "rowid", Columns: []string{"id"}, Whole: true, Primary: true},
		},
	}
	stored.Detail = nil
	if diff := cmp.Diff(want, stored, cmp.Comparer(func(a, b sqlsink.Type) bool { return a.Class == b.Class })); diff != "" {
		t.Error(diff)
	}
}

func TestUpsertsBesideStoredRows(t *testing.T) {
	for name, c := range map[string]struct{ table, rows, want, refused string }{
		"defaults": {
			table: `k INT UNIQUE, a DEFAULT k, b DEFAULT "it's", c NOT NULL DEFAULT (1 + 2), d DEFAULT true`,
			rows:  "1,x,x,x,x 1,?,?,?,? 2,nil,?,x,?", want: "1|k|it's|3|1 2|<nil>|it's|x|1",
		},
		"generated ids": {
			table: `id INTEGER PRIMARY KEY, k INT UNIQUE, token UNIQUE DEFAULT (random()), a`,
			rows:  "?,1,t,x 7,2,u,x ?,1,?,y nil,2,?,y ?,3,v,z", want: "1|1|t|y 7|2|u|y 8|3|v|z",
		},
		"unchanged": {
			table: `a NOT NULL, k INT PRIMARY KEY, b`, rows: "big,1,x =,1,y big,2,x -nil,2,nil =,2,y",
			want: "big|1|y", refused: "REPLICA IDENTITY FULL",
		},
		"versions": {
			table: `k INT PRIMARY KEY, version INT, a`,
			rows:  "1,5,a 1,5,tie 1,4,old 1,nil,old -1,4,nil 2,nil,a 2,1,b 3,5,a -3,nil,nil 4,5,a -4,5,nil", want: "1|5|tie 2|1|b",
		},
		"versions as text": {
			table: `k INT PRIMARY KEY, version TEXT`,
			rows:  "1,10.5 1,9.5 2,2024-06-10T06:13:20.5Z 2,2024-06-10T06:13:20Z 3,b 3,a", want: "1|10.5 2|2024-06-10T06:13:20.5Z 3|b",
		},
		"duplicates": {table: `k INT PRIMARY KEY, a UNIQUE`, rows: "1,a 1,b 2,a", want: "1|a", refused: "UNIQUE"},
	} {
		t.Run(name, func(t *testing.T) {
			ses, path := sessionWith(t, "CREATE TABLE t ("+c.table+")")
			sqltest.Must(t, ses.exec("BEGIN"))
			sqltest.Upserts{Rows: c.rows, Refused: c.refused, IgnoreDuplicates: name == "duplicates"}.Write(t, ses)
			expect(t, path, "SELECT * FROM t ORDER BY k", strings.ReplaceAll(c.want, " ", "\n"))
		})
	}
}

// writable is the path of a database, as a [sqltest.Writable].
type writable string

func (w writable) Exec(t testing.TB, statements ...string) { run(t, string(w), statements...) }

func (w writable) Expect(t testing.TB, query, want string) {
	t.Helper()
	expect(t, string(w), query, strings.NewReplacer(" ", "\n", "NULL", "<nil>").Replace(want))
}

func (w writable) Scripted(t testing.TB, target sqlsink.Target, columns ...string) sinks.Sink {
	s := newSink(t, (&Settings{Path: string(w), Target: target}).config(sinks.Env{Mapper: sqltest.Script(columns)}))
	sqltest.Open(t, s, 1, 1)
	// The sink leaves them off. Here they show the order of the rows, as triggers would.
	sqltest.Must(t, s.session.exec("PRAGMA foreign_keys = ON"))
	return s
}

func TestABatchActsLikeItsRecords(t *testing.T) { sqltest.Writes(t, writable(dbPath(t))) }

func TestModel(t *testing.T) {
	sqltest.Model{Records: chunkRows, New: func(t *testing.T) sqltest.Writable { return writable(dbPath(t)) }}.Run(t)
}

func TestANameWithADatabaseMakesNoSecondTable(t *testing.T) {
	for _, name := range []string{"main.orders", "shop.Orders"} {
		path := dbPath(t)
		run(t, path, "CREATE TABLE orders (id)")
		s := newSink(t, Config{Path: path, Table: name, Create: true, Mapper: program(t, "id=1")})
		if err := s.Open(t.Context(), identity(1, 1)); !sinks.IsPermanent(err) || !strings.Contains(err.Error(), `table = "orders"`) {
			t.Fatalf("%s: got %v, want the name that was meant", name, err)
		}
		run(t, path, "CREATE TABLE "+quote(name)+" (id)") // as version 0.3 did
		open(t, s, identity(1, 1))
		deliver(t, s, batch(1, 1, lines(0, "a")...))
		expect(t, path, "SELECT id FROM "+quote(name), "1")
	}
}
