package node

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"forebay/internal/record"
	"forebay/internal/test/await"
)

// rowsSink is a SQLite sink that keeps the values.
func (p *place) rowsSink(path, more string) string {
	return fmt.Sprintf("[sinks.rows]\n%s\n[sinks.rows.mapping]\ncolumns = [ { name = \"v\", value = 'string(value)' } ]\n[sinks.rows.sqlite]\npath = %q\ntable = \"rows\"\n", more, p.path(path))
}

// rows reads the values of a rowsSink, in order.
func (p *place) rows(path string) []string {
	p.t.Helper()
	db, err := sql.Open("sqlite", p.path(path))
	if err != nil {
		p.t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	found, err := db.QueryContext(p.t.Context(), `SELECT v FROM rows ORDER BY rowid`)
	if err != nil {
		p.t.Fatal(err)
	}
	defer func() { _ = found.Close() }()
	var all []string
	for found.Next() {
		var v string
		if err := found.Scan(&v); err != nil {
			p.t.Fatal(err)
		}
		all = append(all, v)
	}
	if err := found.Err(); err != nil {
		p.t.Fatal(err)
	}
	return all
}

// move gives files another name, and fails the test if it cannot.
func (p *place) move(from, to string) {
	p.t.Helper()
	if err := os.MkdirAll(filepath.Dir(p.path(to)), 0o750); err != nil {
		p.t.Fatal(err)
	}
	if err := os.Rename(p.path(from), p.path(to)); err != nil {
		p.t.Fatal(err)
	}
}

// copied copies a directory. It starts again if a running sink has renamed a file meanwhile.
func (p *place) copied(from, to string) {
	p.t.Helper()
	if _, err := os.Stat(p.path(from)); err != nil {
		p.t.Fatal(err)
	}
	err := os.CopyFS(p.path(to), os.DirFS(p.path(from)))
	for errors.Is(err, os.ErrNotExist) && os.RemoveAll(p.path(to)) == nil {
		err = os.CopyFS(p.path(to), os.DirFS(p.path(from)))
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

// run starts a node, has it deliver values to all sinks, and stops it. It returns the next batch.
func (p *place) run(b *broker, from, n int) record.BatchID {
	p.t.Helper()
	r := p.up()
	p.take(r, b, from, n)
	l, _ := r.view()
	next := batchID(l.LastSeq() + 1)
	r.stop()
	return next
}

// take produces values, and waits until every sink has them.
func (p *place) take(r *running, b *broker, from, n int) {
	p.t.Helper()
	b.produce("clicks", 0, numbers(from, n)...)
	r.awaitNext("clicks", 0, int64(from+n))
	r.awaitCaughtUp()
}

// release makes the log release all delivered batches.
func (p *place) release() {
	p.t.Helper()
	p.retention = time.Millisecond
	r := p.up()
	l, _ := r.view()
	await.That(p.t, "what was delivered to be released", func() bool { return l.FirstSeq() > l.LastSeq() })
	r.stop()
	p.retention = 0
}

// awaitCaughtUp waits until every configured sink has all that was taken in.
func (r *running) awaitCaughtUp() {
	r.t.Helper()
	await.That(r.t, "the sinks to have all", func() bool {
		l, _ := r.view()
		if l == nil || l.Open().Records > 0 {
			return false
		}
		for _, s := range l.Sinks() {
			if _, configured := r.config.Sinks[s.Name]; configured && s.Cursor <= l.LastSeq() {
				return false
			}
		}
		return true
	}, func() string { return fmt.Sprintf("%+v", r.lane0()) })
}
