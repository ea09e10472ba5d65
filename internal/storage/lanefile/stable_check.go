package lanefile

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"forebay/internal/base/dirs"
)

// StableContent is the content of an undamaged stable.db.
type StableContent struct {
	Term  uint64
	owner map[string]string
}

// Node names the node that owns the file. It is "" if the owner could not be read.
func (c *StableContent) Node() string { return c.owner["node"] }

// CheckOwner returns ErrForeign unless the file belongs to own.
func (c *StableContent) CheckOwner(own Owner) error { return own.matches(c.owner) }

// CheckStable reads and verifies the whole file without changing it. wait bounds the wait for the
// file's lock.
func CheckStable(path string, wait time.Duration) (found StableContent, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return found, err
	}
	if info.Size() == 0 {
		return found, &StableError{path, "the file is empty", nil} // bbolt would treat it as new
	}
	// bbolt panics on some damaged pages. It also maps the file, so missing bytes cause a fault.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	var file *os.File
	defer func() {
		if r := recover(); r != nil {
			// After a panic bbolt cannot be closed, and the file stays mapped. Release at least
			// the lock.
			_ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN)
			file.Close()
			err = &StableError{path, fmt.Sprint(r), nil}
		}
	}()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{
		ReadOnly: true, PreLoadFreelist: true, Timeout: wait,
		OpenFile: func(name string, flag int, perm os.FileMode) (_ *os.File, err error) {
			file, err = os.OpenFile(name, flag, perm)
			return file, err
		},
	})
	var refused syscall.Errno
	switch {
	case errors.Is(err, berrors.ErrTimeout):
		return found, ErrInUse
	case errors.As(err, &refused) && !dirs.Unreadable(err):
		return found, err // errors such as EACCES or EMFILE are not damage
	case err != nil:
		return found, &StableError{path, err.Error(), err}
	}
	defer func() { _ = db.Close() }()
	if err := db.View(func(tx *bbolt.Tx) error { return found.read(tx, info.Size()) }); err != nil {
		return found, &StableError{path, err.Error(), err}
	}
	if found.Term, err = (&Stable{db: db}).Term(); err != nil {
		return found, &StableError{path, err.Error(), err}
	}
	return found, nil
}

// read verifies every key and value. size is the size of the file.
func (c *StableContent) read(tx *bbolt.Tx, size int64) error {
	if tx.Size() > size {
		return fmt.Errorf("the file has %d bytes instead of %d", size, tx.Size())
	}
	if c.owner = ownerIn(tx); c.owner == nil {
		return fmt.Errorf("the file has no %q bucket", ownerBucket)
	}
	b := tx.Bucket(raftBucket)
	if b == nil {
		return fmt.Errorf("the file has no %q bucket", raftBucket)
	}
	return b.ForEach(func(key, kept []byte) error {
		_, err := stripChecksum(key, kept)
		return err
	})
}
