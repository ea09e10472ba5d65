package sqlite

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"forebay/sinks"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withBackup returns an open sink that has applied batches 1 and 2. The file path+".night" is a
// backup with batch 1.
func withBackup(t *testing.T, path string) *Sink {
	t.Helper()
	s := newSink(t, totals(t, path))
	open(t, s, deliveredBelow(1, 1))
	deliver(t, s, batch(1, 1, lines(1, "a|1")...))
	run(t, path, fmt.Sprintf("VACUUM INTO '%s.night'", path))
	deliver(t, s, batch(1, 2, lines(2, "a|1")...))
	return s
}

// lacksBatch2 expects the sink to find the backup, and to apply batch 2 to it once.
func lacksBatch2(t *testing.T, s *Sink, path string) {
	t.Helper()
	var lacks *sinks.LacksError
	if err := s.Open(t.Context(), deliveredBelow(1, 3)); !errors.As(err, &lacks) || lacks.From.Seq != 2 {
		t.Fatalf("got %v, want batch 2 to be missing", err)
	}
	open(t, s, deliveredBelow(1, 2))
	deliver(t, s, batch(1, 2, lines(2, "a|1")...))
	expect(t, path, `SELECT score FROM pages`, "2")
	expect(t, path, `PRAGMA integrity_check`, "ok")
}

// A rename replaces only the database file. The WAL of the old file does not reach the backup,
// even if another process opens it next.
func TestABackupRenamedOverTheOpenFile(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"replaced", "moved first", "behind a link"} {
		t.Run(how, func(t *testing.T) {
			path := dbPath(t)
			real := path
			if how == "behind a link" {
				real += ".real"
				must(t, os.Symlink(real, path))
			}
			s := withBackup(t, path)
			if how == "moved first" {
				must(t, os.Rename(path, path+".old"))
				must(t, closeAndWait(s))
				expect(t, path+".old", `SELECT score FROM pages`, "2")
			}
			must(t, os.Rename(path+".night", real))
			must(t, closeAndWait(s))
			lacksBatch2(t, newSink(t, totals(t, path)), path)
		})
	}
}

// Two sinks share the file. The one that closes later spares the side files of the backup.
func TestABackupRenamedOverASharedFile(t *testing.T) {
	t.Parallel()
	path := dbPath(t)
	cfg := totals(t, path)
	cfg.Table = "others"
	other := newSink(t, cfg)
	open(t, other, deliveredBelow(1, 1))
	s := withBackup(t, path)
	must(t, os.Rename(path+".night", path))
	must(t, closeAndWait(s))
	lacksBatch2(t, s, path)
	must(t, closeAndWait(other))
	expect(t, path, `SELECT score FROM pages`, "2")
}

// A reader of the old file prevents the checkpoint. The sink keeps the WAL, and waits until
// somebody moves it away.
func TestAWALThatCannotBeEmptiedIsNamed(t *testing.T) {
	t.Parallel()
	path := dbPath(t)
	s := withBackup(t, path)
	db, err := sql.Open("sqlite", path)
	must(t, err)
	defer func() { _ = db.Close() }()
	reading, err := db.BeginTx(t.Context(), nil)
	must(t, err)
	defer func() { _ = reading.Rollback() }()
	must(t, reading.QueryRowContext(t.Context(), `SELECT score FROM pages`).Scan(new(int)))
	must(t, os.Rename(path+".night", path))
	for range 2 {
		must(t, closeAndWait(s))
		if err := s.Open(t.Context(), deliveredBelow(1, 3)); err == nil || sinks.IsPermanent(err) || !strings.Contains(err.Error(), path+"-wal") {
			t.Fatalf("got %v, want a temporary error that names the WAL", err)
		}
	}
	must(t, os.Rename(path+"-wal", path+".old-wal"))
	must(t, os.Rename(path+"-shm", path+".old-shm"))
	lacksBatch2(t, s, path)
}

// Two sinks close the replaced file, and the first opens the backup. Its new WAL may get the inode
// number of the old one. The second sink must not take it for the old WAL.
func TestANewWALWithTheOldInodeIsNoStray(t *testing.T) {
	t.Parallel()
	path := dbPath(t)
	cfg := totals(t, path)
	cfg.Table = "others"
	other := newSink(t, cfg)
	open(t, other, deliveredBelow(1, 1))
	s := withBackup(t, path)
	must(t, os.Link(path+"-wal", path+".inode"))
	must(t, os.Rename(path+".night", path))
	must(t, closeAndWait(s))
	must(t, closeAndWait(other))
	must(t, os.Rename(path+".inode", path+"-wal")) // empty by now
	lacksBatch2(t, s, path)
	open(t, other, deliveredBelow(1, 1))
}
