package sqlite

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"forebay/internal/record"
)

// scores is totals with another expression and type for the score.
func scores(t *testing.T, path, function, kind string) Config {
	t.Helper()
	cfg := totals(t, path)
	cfg.Mapper = program(t, `page=split(value, "|")[0]`, `score=`+function+`(split(value, "|")[1])`, `n=1`)
	if kind != "" {
		cfg.Types = map[string]string{"score": kind}
	}
	return cfg
}

func TestNewTablesCheckTheirTypes(t *testing.T) {
	path := dbPath(t)
	s := newSink(t, Config{
		Path: path, Table: "t", Create: true, Types: map[string]string{"i": "INTEGER", "r": "REAL", "b": "BLOB"},
		Mapper: program(t, `i=json(value)[0]`, `r=json(value)[1]`, `b=json(value)[2]`, `any=json(value)[3]`),
	})
	open(t, s, identity(1, 1))
	refused := deliver(t, s, batch(1, 1, lines(0, `[2.0,1,"b","007"]`, `[null,null,null,1.0]`, `[1.5,1,"",1]`, `["x",1,"",1]`, `[1,"x","",1]`, `[1,1,1,1]`)...))
	for i, want := range []string{`or declare the column as "REAL" in types`, `"i" is INTEGER`, `"r" is REAL`, `"b" is BLOB`} {
		if len(refused) != 4 || !strings.Contains(refused[i].Reason, want) {
			t.Fatalf("refused %v, want %s in reason %d", refused, want, i)
		}
	}
	expect(t, path, `SELECT typeof(i), typeof(r), typeof(b), quote("any") FROM t`, "integer|real|blob|'007'\nnull|null|null|1.0")
	expect(t, path, `SELECT count(*) FROM pragma_table_list WHERE strict`, "0")
}

func TestATotalNeverBecomesAFloatByOverflow(t *testing.T) {
	for name, made := range map[string]string{"the sink's": "", "the user's": `CREATE TABLE pages (page TEXT PRIMARY KEY, score INTEGER, n INTEGER)`} {
		for _, function := range []string{"int", "json"} {
			t.Run(name+" "+function, func(t *testing.T) {
				path := dbPath(t)
				run(t, path, made)
				s := newSink(t, scores(t, path, function, ""))
				open(t, s, identity(1, 1))
				refused := deliver(t, s, batch(1, 1, lines(0, "a|9223372036854775807", "a|1", "b|-9223372036854775808", "b|-1", "a|-1")...))
				if len(refused) != 2 || !strings.Contains(refused[0].Reason, "does not fit in 64 bits") {
					t.Errorf("refused %v", refused)
				}
				expect(t, path, `SELECT * FROM pages ORDER BY 1`, "a|9223372036854775806|2\nb|-9223372036854775808|1")
			})
		}
	}
}

func TestAnIntegerColumnIsWidenedForDecimals(t *testing.T) {
	const strict = `CREATE TABLE "pages" ("page" TEXT NOT NULL, "score" INTEGER NOT NULL, "n" INTEGER NOT NULL, PRIMARY KEY ("page")) STRICT`
	for _, tc := range []struct{ name, made, function, kind, want string }{
		{"by the mapping", "", "float", "", "REAL"},
		{"by types", "", "json", "REAL", "REAL"},
		{"to any type", "", "json", "", ""},
		{"a table of 0.2", strict, "float", "", "REAL"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := dbPath(t)
			run(t, path, tc.made)
			s := newSink(t, totals(t, path))
			open(t, s, identity(1, 1))
			deliver(t, s, batch(1, 1, lines(0, "gone|1", "a|1", "b|2")...))
			run(t, path, `DELETE FROM pages WHERE page = 'gone'`, `CREATE INDEX best ON pages (score)`, `CREATE VIEW top AS SELECT max(score) FROM pages`,
				`CREATE TABLE seen (page)`, `CREATE TRIGGER note AFTER INSERT ON pages BEGIN INSERT INTO seen VALUES (new.page); END`)
			const kind = `SELECT type FROM pragma_table_info('pages') WHERE name = 'score'`

			s = newSink(t, scores(t, path, tc.function, tc.kind))
			open(t, s, identity(2, 2))
			deliver(t, s, batch(2, 2, lines(3, "a|1")...))
			expect(t, path, kind, "INTEGER") // no record has needed a wider type
			decimals := batch(2, 3, lines(4, "b|1", "a|1.5", "c|0.25")...)
			blocked := recorder{err: errors.New("blocked")}
			if err := s.Deliver(t.Context(), decimals, blocked.settle); !errors.Is(err, blocked.err) {
				t.Fatal(err)
			}
			expect(t, path, kind, "INTEGER") // the change is rolled back with its batch
			if refused := deliver(t, s, decimals); refused != nil {
				t.Fatal(refused)
			}
			expect(t, path, kind, tc.want)
			expect(t, path, `SELECT rowid, * FROM pages ORDER BY 1`, "2|a|3.5|3\n3|b|3|2\n4|c|0.25|1")
			expect(t, path, `SELECT * FROM top, seen, (SELECT count(*) FROM pages INDEXED BY best)`, "3.5|c|3")
			expect(t, path, `SELECT strict FROM pragma_table_list('pages')`, map[bool]string{true: "1", false: "0"}[tc.made != ""])
			expect(t, path, `PRAGMA integrity_check`, "ok")
		})
	}
}

func TestWhatIsNotWidened(t *testing.T) {
	for _, tc := range []struct{ name, change, kind, want string }{
		{"declared INTEGER", "", "INTEGER", `declare the column as "REAL" in types`},
		{"altered by its user", `ALTER TABLE pages ADD COLUMN note TEXT DEFAULT 'x'`, "", "the sink cannot widen it"},
		{"a number would be rounded", `UPDATE pages SET score = 9007199254740993`, "", "the sink cannot widen it"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := dbPath(t)
			s := newSink(t, totals(t, path))
			open(t, s, identity(1, 1))
			deliver(t, s, batch(1, 1, lines(0, "a|1")...))
			run(t, path, tc.change)
			const schema = `SELECT sql FROM sqlite_schema`
			before := query(t, path, schema)
			s = newSink(t, scores(t, path, "float", tc.kind))
			if warnings := s.Warnings(); (len(warnings) == 1) != (tc.kind == "INTEGER") {
				t.Errorf("warnings %q", warnings)
			}
			open(t, s, identity(2, 2))
			if refused := deliver(t, s, batch(2, 2, lines(1, "b|1.5", "c|2")...)); len(refused) != 1 || !strings.Contains(refused[0].Reason, tc.want) {
				t.Errorf("refused %v, want %s", refused, tc.want)
			}
			expect(t, path, schema, before)
		})
	}
}

func TestWhatSQLiteQuotesIsPrivate(t *testing.T) {
	path := dbPath(t)
	run(t, path, `CREATE TABLE t (k TEXT PRIMARY KEY, v TEXT UNIQUE CHECK (v <> 'hunter2-check'), n INTEGER) STRICT`,
		`CREATE TRIGGER no BEFORE INSERT ON t WHEN new.k = 'trigger' BEGIN SELECT RAISE(ABORT, 'not ' || new.v); END`)
	s := newSink(t, Config{
		Path: path, Table: "t", Mode: Accumulate, Key: []string{"k"}, Update: map[string]string{"v": `json_extract('{}', excluded.v)`},
		Mapper: program(t, `k=split(value, "|")[0]`, `v=split(value, "|")[1]`, `n=split(value, "|")[2]`),
	})
	open(t, s, identity(1, 1))
	refused := deliver(t, s, batch(1, 1, lines(0, "a|hunter2|1", "a|hunter2-path|1", "trigger|hunter2|1", "b|hunter2|1", "c|hunter2-check|1", "d|x|hunter2")...))
	for i, want := range []string{"failed for the row: ‹…›", "a trigger on the table rejected the row: ‹…›", "UNIQUE", "CHECK", "cannot store TEXT"} {
		if len(refused) != 5 {
			t.Fatalf("refused %v", refused)
		}
		if shown := record.Redact(refused[i].Reason); !strings.Contains(shown, want) || strings.Contains(strings.ReplaceAll(shown, "'hunter2-check'", ""), "hunter2") {
			t.Errorf("%s, want %s and no secret", shown, want)
		}
	}
}

// The sink keeps the files that a reader without write access to the directory needs.
func TestSideFilesStayForReaders(t *testing.T) {
	path := dbPath(t)
	s := newSink(t, totals(t, path))
	open(t, s, identity(1, 1))
	deliver(t, s, batch(1, 1, lines(0, "a|1")...))
	if err := closeAndWait(s); err != nil {
		t.Fatal(err)
	}
	if wal, err := os.Stat(path + "-wal"); err != nil || wal.Size() != 0 {
		t.Errorf("-wal is %v, %v; want it empty, so that the database alone is whole", wal, err)
	}
	if _, err := os.Stat(path + "-shm"); err != nil {
		t.Error(err)
	}
}

// The test reads as a user without write access. It uses the sqlite3 that FOREBAY_OLD_SQLITE3
// names, or else the one in PATH.
func TestAnOldSQLiteReadsIt(t *testing.T) {
	shell := os.Getenv("FOREBAY_OLD_SQLITE3")
	if shell == "" {
		var err error
		if shell, err = exec.LookPath("sqlite3"); err != nil {
			t.Skip("there is no sqlite3: name one in FOREBAY_OLD_SQLITE3")
		}
	}
	path := dbPath(t)
	modes := func(dir, file os.FileMode) {
		names, _ := filepath.Glob(path + "*")
		for _, name := range names {
			if err := errors.Join(os.Chmod(name, file), os.Chmod(filepath.Dir(path), dir)); err != nil {
				t.Fatal(err)
			}
		}
	}
	read := func(when string) {
		modes(0o555, 0o444)
		defer modes(0o755, 0o644)
		cmd := exec.CommandContext(t.Context(), shell, "-readonly", path, `SELECT *, (SELECT count(*) FROM forebay_ledger) FROM pages; PRAGMA integrity_check`)
		if os.Getuid() == 0 { // file modes do not stop root
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		}
		out, err := cmd.CombinedOutput()
		if cmd.Process == nil {
			t.Skipf("%s does not start for another user: %v", shell, err)
		}
		if want := "a|3.5|2|1\nok\n"; err != nil || !strings.HasSuffix(string(out), want) {
			t.Errorf("%s: %v\n%s", when, err, out)
		}
	}
	s := newSink(t, scores(t, path, "float", ""))
	open(t, s, identity(1, 1))
	deliver(t, s, batch(1, 1, lines(0, "a|1.5", "a|2")...))
	read("while the sink is open")
	if err := closeAndWait(s); err != nil {
		t.Fatal(err)
	}
	read("after it was closed")
}
