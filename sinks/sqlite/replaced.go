package sqlite

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// SQLite finds a WAL by its name alone, and applies it to whatever database has the matching name.
// So the WAL must not stay when its database file is moved or replaced. sinks/sqlsink/DESIGN.md
// has the steps.

// filePair is a database file and its WAL, as a session has opened them.
type filePair struct {
	// path is that of the database file, without links. The side files lie beside it.
	path string
	// wal is nil if the session has seen none.
	db, wal os.FileInfo
	// held keeps a stray WAL open after its session, so that no new WAL gets its inode number.
	held *os.File
}

// noteWAL remembers the WAL. SQLite has made it when a transaction has begun.
func (p *filePair) noteWAL() {
	if p.wal == nil {
		p.wal, _ = os.Stat(p.path + "-wal") // a file system without WAL mode has none
	}
}

// strayWAL returns the WAL if it is still in its place and its database is not. Otherwise it
// returns nil.
func (p *filePair) strayWAL() os.FileInfo {
	if p.wal == nil {
		return nil
	}
	db, err := os.Stat(p.path)
	if !errors.Is(err, fs.ErrNotExist) && (err != nil || os.SameFile(db, p.db)) {
		return nil
	}
	if wal, err := os.Stat(p.path + "-wal"); err == nil && os.SameFile(wal, p.wal) {
		return wal
	}
	return nil
}

// clearStrayWAL copies a stray WAL into its own database, which the session still has open. If
// that empties the WAL, it removes the side files. Otherwise refuseStrayWAL reports them.
func (ses *session) clearStrayWAL() {
	if ses.files.strayWAL() == nil {
		return
	}
	_, _ = ses.Query(uncancelled(), "PRAGMA wal_checkpoint(TRUNCATE)") // the size shows the result
	if wal := ses.files.strayWAL(); wal != nil && wal.Size() == 0 {
		// Other connections to the old file must not share these with the new one.
		_ = os.Remove(ses.files.path + "-shm")
		_ = os.Remove(ses.files.path + "-wal")
	}
}

// holdStrayWAL runs after a session ends. It keeps a stray WAL open, and forgets any other WAL.
func (p *filePair) holdStrayWAL() {
	if p.strayWAL() == nil {
		p.wal = nil
		return
	}
	p.held, _ = os.Open(p.path + "-wal") // without it the check still works, but is less sure
}

// refuseStrayWAL fails if SQLite would apply the WAL of an earlier session to another database.
// The error is temporary, because another sink of the old file may still clear the WAL.
func (p *filePair) refuseStrayWAL() error {
	if p == nil {
		return nil
	}
	if wal := p.strayWAL(); wal == nil || wal.Size() == 0 {
		_ = p.held.Close() // a nil file only returns an error
		p.wal, p.held = nil, nil
		return nil
	}
	return fmt.Errorf("the database file was replaced, but %[1]s-wal and %[1]s-shm belong to the old file and would corrupt the new one: "+
		"move both files elsewhere before anything opens the database, and the sink will resume automatically", p.path)
}
