package waltool

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
	"forebay/replicate/state"
)

// Target is the lane that a command works on.
type Target struct {
	// Dir is the lane's directory, and Lane its number.
	Dir  string
	Lane uint32
	// ExpectedOwner says whom the data directory must belong to. It is nil if no configuration was
	// named.
	ExpectedOwner *ExpectedOwner
	// Flags are the flags that point another `forebay wal` command at the same lane. Messages
	// quote them.
	Flags string
	// ConfigFlag is the flag that points another command at the node's configuration.
	ConfigFlag string
}

func (t *Target) dataDir() string { return filepath.Dir(filepath.Dir(t.Dir)) }

// UsageError is a mistake in what the operator typed.
type UsageError struct{ error }

// Unwrap returns the mistake.
func (e UsageError) Unwrap() error { return e.error }

var (
	// ErrNotRepairable says that a damaged log cannot be repaired in place.
	ErrNotRepairable = errors.New("the damage cannot be repaired in place")
	// ErrRunning says that a command needs the node stopped. Trying again later may help.
	ErrRunning = errors.New("stop the node first")
)

// lockWait is how long a command waits for the log of a node that is stopping.
const lockWait = time.Second

// Log is a lane's log, open for writing.
type Log interface {
	raft.LogStore
	Close() error
}

// LogOpener opens the log in a lane's directory for writing, which recovers it from a crash. It
// waits up to lockWait for a node that is stopping. The caller closes the log.
type LogOpener func(dir string, lockWait time.Duration) (Log, error)

// Lane is a lane's directory, open for reading.
type Lane struct {
	Dir    string
	Reader *repair.Reader
}

// OpenLane inspects the lane in dir. It takes no lock, so a node may run on the lane.
func OpenLane(dir string) (*Lane, error) {
	reader, err := repair.Inspect(dir)
	if err != nil {
		return nil, noLog(dir, err)
	}
	return &Lane{Dir: dir, Reader: reader}, nil
}

// ErrNoLog means that a lane has not been created or initialized.
var ErrNoLog = errors.New("no log found")

func noLog(dir string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w in %s: specify the data directory of a node that has run before, and a lane that the node hosts", ErrNoLog, dir)
	}
	return byHand(err)
}

// byHand adds advice to damage that blocks every command: a damaged swap file or directory.
func byHand(err error) error {
	if damage, ok := errors.AsType[*logfile.CorruptError](err); ok {
		return fmt.Errorf(`%w: %s; for the manual procedure, see "The log is damaged" in ops/RUNBOOK.md`,
			ErrNotRepairable, damage.Describe())
	}
	return err
}

// first returns the log's first entry.
func (l *Lane) first() uint64 {
	first := l.Reader.First()
	if segments := l.Reader.Segments(); first == 0 && len(segments) > 0 { // the manifest is gone
		first = segments[0].First
	}
	return first
}

// entries implements stopped.Entries.
func (l *Lane) entries(from uint64) iter.Seq2[*raft.Log, error] {
	return func(yield func(*raft.Log, error) bool) {
		next := from
		for e, err := range l.Reader.Entries(from) {
			if err == nil && next >= l.first() && e.Index > next { // a running node has trimmed it
				err = fmt.Errorf("entry %d: %w", next, repair.ErrChanged)
			}
			next = e.Index + 1
			if err != nil {
				yield(nil, err)
				return
			}
			if !yield(raftLog(&e), nil) {
				return
			}
		}
	}
}

func raftLog(e *repair.Entry) *raft.Log {
	return &raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data, Extensions: e.Extensions}
}

// State rebuilds the lane's state at the end of the log. It ignores a torn tail.
func (l *Lane) State() (*state.State, error) {
	st, err := stopped.Rebuild(l.Dir, l.first(), math.MaxUint64, l.entries)
	if _, ok := errors.AsType[*logfile.Torn](err); ok {
		err = nil
	}
	return st, err
}

// holdLog takes the lock of a stopped node's log.
func holdLog(dir string) (*repair.Held, error) {
	held, err := repair.Hold(dir, lockWait)
	switch {
	case errors.Is(err, logfile.ErrInUse):
		return nil, fmt.Errorf("%w: %w", err, ErrRunning)
	case err != nil:
		return nil, noLog(dir, err)
	}
	return held, nil
}
