package replicate

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"forebay/internal/dirs"
)

// StableFile examines the stable.db of a lane that is not running. Pass the lane's entries to Note
// and its snapshots to NoteSnapshot. Check then judges the file as a start would. Only Renew
// writes anything.
type StableFile struct {
	// Dir is the lane's directory.
	Dir string
	// Node, Gateway and Lane name the expected owner. The owner is not checked if Node is empty.
	Node, Gateway string
	Lane          uint32
	// Member is set if the node belongs to a cluster. Its log may then be empty, because it waits
	// for a leader.
	Member bool
	// OthersLost is set if the operator has declared all other voters lost.
	OthersLost bool

	newest logEnd
	conf   []voterSet
}

// voterSet lists the voters from the entry at on.
type voterSet struct {
	at     uint64
	voters []string
}

// Note records an entry of the log.
func (f *StableFile) Note(e *raft.Log) {
	f.newest.observe(e.Index, e.Term)
	if e.Type == raft.LogConfiguration && len(e.Data) > 0 {
		f.addConfiguration(e.Index, raft.DecodeConfiguration(e.Data))
	}
}

// NoteSnapshot records a snapshot of the lane.
func (f *StableFile) NoteSnapshot(s *SnapshotFile) {
	if s.Err == nil {
		f.newest.observe(s.Index, s.Term)
		f.addConfiguration(s.configuredAt, s.configuration)
	}
}

func (f *StableFile) addConfiguration(at uint64, conf raft.Configuration) {
	f.conf = append(f.conf, voterSet{at, votersOf(conf)})
}

// Voters lists the voters of the newest configuration in the log and the snapshots. It leaves out
// those that OthersLost declares lost.
func (f *StableFile) Voters() []string {
	voters := f.VotersAt(math.MaxUint64)
	if f.OthersLost && slices.Contains(voters, f.Node) {
		return []string{f.Node}
	}
	return voters
}

// VotersAt lists the voters as they would be if the log ended at entry last.
func (f *StableFile) VotersAt(last uint64) []string { return f.voterSetAt(last).voters }

// MayHideVoters reports whether the unreadable entry lost could be a newer configuration with
// other voters. That is possible only in a cluster.
func (f *StableFile) MayHideVoters(lost uint64) bool {
	return f.Member && !f.OthersLost && lost > f.voterSetAt(math.MaxUint64).at
}

func (f *StableFile) voterSetAt(last uint64) (newest voterSet) {
	for _, c := range f.conf {
		if c.at >= newest.at && c.at <= last {
			newest = c
		}
	}
	return newest
}

func votersOf(conf raft.Configuration) []string {
	var voters []string
	for _, s := range conf.Servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, string(s.ID))
		}
	}
	return voters
}

func (f *StableFile) path() string { return filepath.Join(f.Dir, stableName) }

// Check judges the file as a start does. Its errors are:
//
//   - *StableError if the file is damaged, missing or older than the log.
//   - ErrForeign if the file has another owner.
//   - ErrLogLost if the file shows that the empty log once had entries.
//   - ErrInUse if a node runs on the directory. Only that node can read the file.
func (f *StableFile) Check() error {
	found, err := checkStable(f.path(), 10*time.Millisecond)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return f.newest.checkMissingFile(f.path())
	case err != nil:
		return err
	}
	if f.Node != "" {
		if err := f.owner().matches(found.owner); err != nil {
			return fmt.Errorf("%s: %w", f.path(), err)
		}
	}
	if f.newest.index == 0 && !f.Member {
		return checkEmptyLog(f.Dir, found.term)
	}
	return f.newest.checkStoredTerm(f.path(), found.term)
}

func (f *StableFile) owner() owner { return owner{f.Node, f.Gateway, f.Lane} }

// logEnd is the newest entry in a lane's log and snapshots. It is zero if there is none.
type logEnd struct{ index, term uint64 }

func (r *logEnd) observe(index, term uint64) {
	if term > r.term || term == r.term && index > r.index {
		r.index, r.term = index, term
	}
}

// checkMissingFile accepts a missing stable.db only beside an empty log. The file is durable
// before the first entry is written, and a new one would start again at term 0.
func (r logEnd) checkMissingFile(path string) error {
	if r.index == 0 {
		return nil
	}
	return &StableError{path, fmt.Sprintf("there is no such file, and the log goes up to entry %d", r.index), nil}
}

// checkStoredTerm refuses a term older than the log. A term is stored before any of its entries.
func (r logEnd) checkStoredTerm(path string, term uint64) error {
	if r.term <= term {
		return nil
	}
	return &StableError{path, fmt.Sprintf("it has seen term %d, and entry %d is of term %d", term, r.index, r.term), nil}
}

// checkEmptyLog refuses an empty log if the stored term is above 1. Such a term proves that the
// log once had entries.
func checkEmptyLog(dir string, term uint64) error {
	if term <= 1 {
		return nil
	}
	return &LogLostError{Dir: dir, Term: term}
}

// LogLostError says that the log in Dir is empty although the lane has seen Term.
// It wraps ErrLogLost.
type LogLostError struct {
	Dir  string
	Term uint64
}

// Describe is Error without the advice.
func (e *LogLostError) Describe() string {
	return fmt.Sprintf("the log is empty, but %s in %s has seen term %d: %v",
		stableName, e.Dir, e.Term, ErrLogLost)
}

// Error names the loss and what to do about it.
func (e *LogLostError) Error() string { return e.Describe() + ": " + RestoreAdvice }

// Unwrap returns ErrLogLost.
func (e *LogLostError) Unwrap() error { return ErrLogLost }

// stableContent is the content of an undamaged stable.db.
type stableContent struct {
	term  uint64
	owner map[string]string
}

// checkStable reads and verifies the whole file without changing it. wait bounds the wait for the
// file's lock.
func checkStable(path string, wait time.Duration) (found stableContent, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return found, err
	}
	if info.Size() == 0 {
		return found, &StableError{path, "it is empty", nil} // bbolt would treat it as new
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
		return found, err // errors such as EACCES or EMFILE are no damage
	case err != nil:
		return found, &StableError{path, err.Error(), err}
	}
	defer func() { _ = db.Close() }()
	if err := db.View(func(tx *bbolt.Tx) error { return found.read(tx, info.Size()) }); err != nil {
		return found, &StableError{path, err.Error(), err}
	}
	if found.term, err = (&stableStore{db: db}).GetUint64(currentTermKey); err != nil {
		return found, &StableError{path, err.Error(), err}
	}
	return found, nil
}

// read verifies every key and value. size is the size of the file.
func (c *stableContent) read(tx *bbolt.Tx, size int64) error {
	if tx.Size() > size {
		return fmt.Errorf("it has %d bytes instead of %d", size, tx.Size())
	}
	if c.owner = ownerIn(tx); c.owner == nil {
		return fmt.Errorf("it has no part %q", ownerBucket)
	}
	b := tx.Bucket(raftBucket)
	if b == nil {
		return fmt.Errorf("it has no part %q", raftBucket)
	}
	return b.ForEach(func(key, kept []byte) error {
		_, err := stripChecksum(key, kept)
		return err
	})
}
