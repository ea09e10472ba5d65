package lanefile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"forebay/internal/base/advice"
	"forebay/internal/base/dirs"
)

const (
	// StableName is the name of the file of term and vote, in a lane's directory.
	StableName = "stable.db"
	// LockWait is how long OpenStable waits for the file's lock.
	LockWait     = time.Second
	stableFormat = "1"
)

var (
	raftBucket  = []byte("raft")
	ownerBucket = []byte("owner")
	// currentTermKey is where Raft keeps its term.
	currentTermKey = []byte("CurrentTerm")
)

// Stable implements raft.StableStore. It keeps Raft's term and vote, and the directory's
// owner. Each write is synced before it returns.
type Stable struct {
	db *bbolt.DB
}

// Owner says whose directory this is. Every open checks it.
type Owner struct {
	Node, Gateway string
	Lane          uint32
}

// fields returns the owner as the keys and values of the owner bucket.
func (o Owner) fields() map[string]string {
	return map[string]string{"format": stableFormat, "gateway": o.Gateway, "node": o.Node, "lane": strconv.FormatUint(uint64(o.Lane), 10)}
}

// matches returns ErrForeign unless the stored owner equals o.
func (o Owner) matches(kept map[string]string) error {
	want := o.fields()
	for _, key := range []string{"format", "gateway", "node", "lane"} {
		if kept[key] != want[key] {
			return fmt.Errorf("%w: its %s is %q, not %q", ErrForeign, key, kept[key], want[key])
		}
	}
	return nil
}

// OpenStable checks and opens the stable.db in a lane's directory. It creates a missing one.
func OpenStable(dir string, own Owner) (*Stable, error) {
	path := filepath.Join(dir, StableName)
	_, err := os.Stat(path)
	switch {
	case err == nil:
		if _, err := CheckStable(path, LockWait); err != nil {
			return nil, advice.While(err, "opening %s", path)
		}
		return openStableFile(path, own)
	case !errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("opening %s: %w", path, err)
	}
	if err := MakeStable(dir, own, 0); err != nil {
		return nil, err
	}
	return openStableFile(path, own)
}

// MakeStable replaces stable.db with a new file that has no vote. It stores term unless that is 0.
// The file is built under a temporary name, because bbolt cannot open a file whose creation a
// crash interrupted.
func MakeStable(dir string, own Owner, term uint64) error {
	path := filepath.Join(dir, StableName)
	tmp := path + TempSuffix
	if err := os.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("creating %s: %w", path, err)
	}
	s, err := openStableFile(tmp, own)
	if err != nil {
		return err
	}
	if term > 0 {
		err = s.SetTerm(term)
	}
	if err = errors.Join(err, s.Close()); err == nil {
		err = os.Rename(tmp, path)
	}
	if err == nil {
		err = dirs.Sync(dir)
	}
	if err != nil {
		return fmt.Errorf("creating %s: %w", path, err)
	}
	return nil
}

func openStableFile(path string, own Owner) (*Stable, error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: LockWait, FreelistType: bbolt.FreelistMapType})
	if errors.Is(err, berrors.ErrTimeout) {
		return nil, fmt.Errorf("opening %s: %w", path, ErrInUse)
	}
	if err != nil {
		return nil, fmt.Errorf("opening %s: %w", path, err)
	}
	s := &Stable{db: db}
	if err := s.claim(own); err != nil {
		return nil, errors.Join(fmt.Errorf("opening %s: %w", path, err), db.Close())
	}
	return s, nil
}

// claim writes the owner into a new store, or checks the owner of an existing one.
func (s *Stable) claim(own Owner) error {
	var kept map[string]string
	err := s.db.View(func(tx *bbolt.Tx) error {
		kept = ownerIn(tx)
		return nil
	})
	if err != nil {
		return err
	}
	if kept != nil {
		return own.matches(kept)
	}
	return s.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(ownerBucket)
		if err != nil {
			return err
		}
		for key, value := range own.fields() {
			if err := b.Put([]byte(key), []byte(value)); err != nil {
				return err
			}
		}
		_, err = tx.CreateBucketIfNotExists(raftBucket)
		return err
	})
}

// ownerIn returns the stored owner, or nil for a new store.
func ownerIn(tx *bbolt.Tx) map[string]string {
	b := tx.Bucket(ownerBucket)
	if b == nil {
		return nil
	}
	kept := map[string]string{}
	_ = b.ForEach(func(key, value []byte) error { // only the callback could fail
		kept[string(key)] = string(value)
		return nil
	})
	return kept
}

// Set implements raft.StableStore. It appends a checksum of key and value, because bbolt checks
// only its meta pages.
func (s *Stable) Set(key, val []byte) error {
	kept := binary.LittleEndian.AppendUint32(append([]byte{}, val...), stableSum(key, val))
	err := s.db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(raftBucket)
		if err := refuseEarlierTerm(key, b.Get(key), val); err != nil {
			return err
		}
		return b.Put(key, kept)
	})
	if err != nil {
		return fmt.Errorf("writing %s: %w", s.db.Path(), err) // bbolt does not say which file
	}
	return nil
}

func stableSum(key, val []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, val)
}

// stripChecksum verifies a stored value and returns it without its checksum. nil stays nil.
func stripChecksum(key, kept []byte) ([]byte, error) {
	if kept == nil {
		return nil, nil
	}
	end := len(kept) - 4
	if end < 0 || binary.LittleEndian.Uint32(kept[end:]) != stableSum(key, kept[:end]) {
		return nil, fmt.Errorf("checksum mismatch in %s", key)
	}
	return append([]byte{}, kept[:end]...), nil
}

// Get implements raft.StableStore. It returns nil for an unknown key.
func (s *Stable) Get(key []byte) (val []byte, err error) {
	err = s.db.View(func(tx *bbolt.Tx) (err error) {
		if val, err = stripChecksum(key, tx.Bucket(raftBucket).Get(key)); err != nil {
			err = &StableError{s.db.Path(), err.Error(), nil}
		}
		return err
	})
	return val, err
}

// ErrTermFalls refuses a term that is earlier than the stored one. Nothing was written.
var ErrTermFalls = errors.New("the Raft term cannot decrease")

// refuseEarlierTerm keeps the term from falling, because this node may have voted in the later
// one.
func refuseEarlierTerm(key, kept, val []byte) error {
	if !bytes.Equal(key, currentTermKey) || len(val) != 8 {
		return nil
	}
	old, err := stripChecksum(key, kept)
	if err != nil || len(old) != 8 {
		return err
	}
	if was, now := binary.BigEndian.Uint64(old), binary.BigEndian.Uint64(val); now < was {
		return fmt.Errorf("%w: attempted to store term %d after term %d", ErrTermFalls, now, was)
	}
	return nil
}

// SetUint64 implements raft.StableStore.
func (s *Stable) SetUint64(key []byte, val uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, val))
}

// GetUint64 implements raft.StableStore. It returns 0 for an unknown key.
func (s *Stable) GetUint64(key []byte) (uint64, error) {
	val, err := s.Get(key)
	if err != nil || val == nil {
		return 0, err
	}
	if len(val) != 8 {
		return 0, fmt.Errorf("%s: key %q has %d bytes instead of 8", StableName, key, len(val))
	}
	return binary.BigEndian.Uint64(val), nil
}

// Term returns Raft's current term, or 0 if none is stored.
func (s *Stable) Term() (uint64, error) { return s.GetUint64(currentTermKey) }

// SetTerm stores Raft's current term.
func (s *Stable) SetTerm(term uint64) error { return s.SetUint64(currentTermKey, term) }

// Close releases the file.
func (s *Stable) Close() error { return s.db.Close() }
