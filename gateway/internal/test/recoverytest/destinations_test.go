package recoverytest

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite"

	"forebay/internal/api"
)

// database holds the tables of one seed.
type database struct {
	t  *testing.T
	db *sql.DB
	// kind and keys configure a sink for it.
	kind, keys string
}

func open(t *testing.T, driver, dsn string) *sql.DB {
	t.Helper()
	db, err := sql.Open(driver, dsn)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func newSQLite(t *testing.T) database {
	path := filepath.Join(t.TempDir(), "out.db")
	db := open(t, "sqlite", path+"?_pragma=busy_timeout(60000)&_pragma=journal_mode(WAL)")
	return database{t: t, db: db, kind: "sqlite", keys: fmt.Sprintf("path = %q, shared = true", path)}
}

func newDatabase(t *testing.T, kind, driver, server, name string) database {
	database{t: t, db: open(t, driver, server)}.exec("CREATE DATABASE " + name)
	return database{t: t, db: open(t, driver, server+name), kind: kind, keys: fmt.Sprintf("dsn = %q", server+name)}
}

func (d database) exec(statement string) {
	d.t.Helper()
	_, err := d.db.ExecContext(d.t.Context(), statement)
	must(d.t, err)
}

func (d database) count(query string) (n int) {
	d.t.Helper()
	must(d.t, d.db.QueryRowContext(d.t.Context(), query).Scan(&n))
	return n
}

func (d database) truncate(table string) {
	if d.kind == "sqlite" {
		d.exec("DELETE FROM " + table)
	} else {
		d.exec("TRUNCATE " + table)
	}
}

func (d database) rows(of kind, table string) (all []placedRow) {
	found, err := d.db.QueryContext(d.t.Context(), fmt.Sprintf("SELECT id, seq, total, note, coalesce(made, '') FROM %s WHERE id < %d", table, firstForeignID))
	must(d.t, err)
	defer found.Close()
	for found.Next() {
		var r placedRow
		must(d.t, found.Scan(&r.ID, &r.Seq, &r.Total, &r.Note, &r.Made))
		if of == totals {
			r.Note = "" // it is that of whichever lane came first
		}
		all = append(all, r)
	}
	must(d.t, found.Err())
	return all
}

func batchFiles(t *testing.T, dir string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "batch-*"))
	must(t, err)
	return names
}

func rowsOfFiles(t *testing.T, dir string) (all []placedRow) {
	t.Helper()
	for _, name := range batchFiles(t, dir) {
		for _, line := range linesOf(t, name) {
			if r, isRow := rowOfLine(t, line); isRow {
				all = append(all, r)
			}
		}
	}
	return all
}

func linesOf(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return slices.Collect(strings.Lines(string(text)))
}

// rowOfLine relies on values that need no quotes.
func rowOfLine(t *testing.T, line string) (r placedRow, isRow bool) {
	t.Helper()
	if strings.HasPrefix(line, "total") {
		return r, false
	}
	_, err := fmt.Sscan(strings.ReplaceAll(line, ",", " ")+" none", &r.Total, &r.Part, &r.Pos, &r.ID, &r.Seq, &r.Note, &r.Made)
	must(t, err)
	return r, true
}

type placedRow struct {
	row
	Part int32
	Pos  int64
	Made string
}

// service takes the requests of the http sink. That is at-least-once, so equal rows count as one.
type service struct {
	mu  sync.Mutex
	got []placedRow
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for lines := json.NewDecoder(r.Body); lines.More(); {
		var line placedRow
		if lines.Decode(&line) != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		s.got = append(s.got, line)
	}
}

func (s *service) rows() (all []placedRow) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.got {
		if r = (placedRow{row: r.row}); !slices.Contains(all, r) {
			all = append(all, r)
		}
	}
	return all
}

func (s *service) delete(spans []api.RewoundPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, span := range spans {
		s.got = slices.DeleteFunc(s.got, func(r placedRow) bool { return r.Part == span.Partition && span.First <= r.Pos && r.Pos <= span.Last })
	}
}
