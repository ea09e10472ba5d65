package node

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"forebay/internal/dirs"
	"forebay/internal/retry"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// dataVersion is the version of a data directory's layout, in node.json. A
// directory of another version is refused and left alone.
const dataVersion = 1

var (
	// ErrInUse says that another process has the data directory or an address. A later try may
	// succeed.
	ErrInUse    = errors.New("in use by another process")
	errLaneGone = errors.New("the lane's directory is gone")
	// ErrForeignData says that the data directory belongs to another node or gateway, has a newer
	// version, or has lost something.
	ErrForeignData = errors.New("not this node's data directory")
)

// dataDir is a data directory that this process holds.
type dataDir struct {
	path        string
	lock        *os.File
	incarnation [16]byte

	mu       sync.Mutex // lanes are opened concurrently
	identity identity
}

// startWait says how a start waits for a predecessor that still holds a lock or an address.
type startWait struct {
	limit time.Duration
	// notify is called once, when the wait begins. holder names the predecessor, if it is known.
	notify func(holder string)
}

// begins calls notify the first time.
func (w *startWait) begins(holder string) {
	if w.notify != nil {
		w.notify(holder)
		w.notify = nil
	}
}

// openDataDir makes or opens the directory, locks it, and checks that it belongs to this node and
// gateway.
func openDataDir(ctx context.Context, path, node, gateway string, wait startWait) (*dataDir, error) {
	if err := os.MkdirAll(path, 0o750); err != nil {
		return nil, fmt.Errorf("making the data directory: %w", err)
	}
	lock, err := lockFile(ctx, filepath.Join(path, "lock"), wait)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("locking the data directory: %w: make %s writable for the user that runs this", err, path)
	case errors.Is(err, syscall.EROFS):
		return nil, fmt.Errorf("locking the data directory: %w: set node.dataDir to a disk that can be written", err)
	case err != nil:
		return nil, fmt.Errorf("locking the data directory %s: %w", path, err)
	}
	d := &dataDir{path: path, lock: lock}
	if err := d.identify(node, gateway); err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

func (d *dataDir) close() { d.lock.Close() }

// lockFile takes the lock, and writes the process id into the file for operators.
func lockFile(ctx context.Context, path string, wait startWait) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return nil, err
	}
	for deadline := time.Now().Add(wait.limit); ; {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			break
		}
		if errors.Is(err, syscall.EWOULDBLOCK) {
			holder := lockHolder(f)
			if !time.Now().Before(deadline) {
				f.Close()
				return nil, fmt.Errorf("%w (%q): end that one, or set another node.dataDir", ErrInUse, holder)
			}
			wait.begins(holder)
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) && !errors.Is(err, syscall.EINTR) {
			f.Close()
			return nil, err
		}
		if retry.Sleep(ctx, 50*time.Millisecond) != nil {
			f.Close()
			return nil, context.Cause(ctx)
		}
	}
	// A failed write, as on a full disk, is no reason to stop.
	if f.Truncate(0) == nil {
		_, _ = f.WriteAt(fmt.Appendf(nil, "pid %d\n", os.Getpid()), 0)
	}
	return f, nil
}

// lockHolder reads what the lock's holder has written into the file.
func lockHolder(f *os.File) string {
	holder := make([]byte, 16)
	n, _ := f.ReadAt(holder, 0)
	return strings.TrimSpace(string(holder[:n]))
}

// dataDirHolder names the process that has a data directory, "" when none has.
func dataDirHolder(path string) string {
	f, err := os.Open(filepath.Join(path, "lock"))
	if err != nil {
		return ""
	}
	defer f.Close()
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); !errors.Is(err, syscall.EWOULDBLOCK) {
		return ""
	}
	return cmp.Or(lockHolder(f), "unknown") // a full disk may have taken no process id
}

// identify reads node.json, or writes it if there is none. A directory with a log and no node.json
// is refused.
func (d *dataDir) identify(node, gateway string) error {
	found, err := readIdentity(d.path, identityName)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return d.claim(node, gateway)
	case err != nil:
		return err
	}
	if err := found.belongs(d.path, node, gateway); err != nil {
		return err
	}
	if d.incarnation, err = found.incarnation(); err != nil {
		return damagedIdentity(d.path, identityName, err)
	}
	d.identity = found
	found.syncCopy(d.path)
	return nil
}

// claim makes an empty directory this node's.
func (d *dataDir) claim(node, gateway string) error {
	lanes, err := lanesIn(d.path)
	if err != nil {
		return err
	}
	if len(lanes) > 0 {
		return d.errNoIdentity()
	}
	d.identity = identity{Version: dataVersion, Node: node, Gateway: gateway}
	d.reincarnate()
	// The directory's own name must be durable first, or a power cut could take all that is in it.
	// node.json comes second, because no start tries again once it exists.
	err = dirs.Make(d.path, 0o750)
	if err == nil {
		err = d.write()
	}
	if err != nil {
		return fmt.Errorf("claiming the data directory: %w", err)
	}
	return nil
}

func (d *dataDir) errNoIdentity() error {
	return &IdentityError{d.path, "holds a log but no node.json"}
}

func (d *dataDir) write() error { return d.identity.write(d.path) }

// lanePath is where a lane's log, snapshots and vote are.
func (d *dataDir) lanePath(k uint32) string { return filepath.Join(d.path, "lanes", fmt.Sprint(k)) }

// lane makes or finds the directory of a lane.
func (d *dataDir) lane(k uint32) (string, error) {
	path := d.lanePath(k)
	held, err := os.ReadDir(path)
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("looking into the lane's directory: %w", err)
	case len(held) == 0 && slices.Contains(d.identity.Lanes, k):
		return "", d.errGone(k)
	}
	if err := os.MkdirAll(path, 0o750); err != nil {
		return "", fmt.Errorf("making the lane's directory: %w", err)
	}
	return path, nil
}

// errGone says that a recorded lane has lost its directory.
func (d *dataDir) errGone(k uint32) error {
	return fmt.Errorf("%w: %s is gone or empty, and with it the log of lane %d: %s; or, if what it held is given up, begin anew without %s, and with new destinations%w", ErrForeignData, d.lanePath(k), k, replicate.RestoreAdvice, d.path, silent{errLaneGone})
}

// recordLane records that a lane has its log in this directory.
func (d *dataDir) recordLane(k uint32) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if slices.Contains(d.identity.Lanes, k) {
		return nil
	}
	// The lane's directory must be durable before node.json lists it.
	for _, dir := range []string{filepath.Join(d.path, "lanes"), d.path} {
		if err := dirs.Sync(dir); err != nil {
			return fmt.Errorf("recording the new lane: %w", err)
		}
	}
	d.identity.Lanes = append(d.identity.Lanes, k)
	if err := d.write(); err != nil {
		return fmt.Errorf("recording the new lane: %w", err)
	}
	return nil
}

// recordCluster records the cluster's lanes and plan, before any lane is made from them.
func (d *dataDir) recordCluster(lanes uint32, plan *peer.Plan) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.identity.Cluster == lanes && d.identity.Plan == plan {
		return nil
	}
	d.identity.Cluster, d.identity.Plan = lanes, plan
	if err := d.write(); err != nil {
		return fmt.Errorf("recording the cluster: %w", err)
	}
	return nil
}

// dropLane takes a new incarnation, and records that the lane has no log here. To other nodes this
// is then a new data directory.
func (d *dataDir) dropLane(k uint32) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.identity.Plan, d.identity.Alone = nil, false
	d.identity.Lanes = slices.DeleteFunc(slices.Clone(d.identity.Lanes), func(lane uint32) bool { return lane == k })
	d.reincarnate()
	if err := d.write(); err != nil {
		return fmt.Errorf("taking a new incarnation: %w", err)
	}
	return nil
}

// reincarnate draws a new incarnation.
func (d *dataDir) reincarnate() {
	d.incarnation = newIncarnation()
	d.identity.Incarnation = hex.EncodeToString(d.incarnation[:])
}

// silent is an error that errors.Is finds, and that adds no text.
type silent struct{ error }

func (silent) Error() string   { return "" }
func (s silent) Unwrap() error { return s.error }

// emptyLanes tells for each lane whether it has neither log nor snapshot. A lost or quarantined
// lane does not count as empty. No new cluster may be formed over such a node (HARD-CASES 11).
func (d *dataDir) emptyLanes() (empty []bool, err error) {
	for k := uint32(0); ; k++ {
		path := d.lanePath(k)
		held, err := os.ReadDir(path)
		recorded := slices.Contains(d.identity.Lanes, k)
		if errors.Is(err, fs.ErrNotExist) && !recorded && k >= d.identity.Cluster {
			return empty, nil
		}
		// The pattern is well formed.
		aside, _ := fs.Glob(os.DirFS(d.path), fmt.Sprintf("quarantine/%d-*", k))
		something := len(held) == 0 && recorded || len(aside) > 0
		for _, part := range []string{"log", "snapshots"} {
			files, err := os.ReadDir(filepath.Join(path, part))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, fmt.Errorf("looking into the lane's directory: %w", err)
			}
			for _, f := range files {
				info, err := f.Info()
				something = something || err == nil && info.Size() > 0
			}
		}
		empty = append(empty, !something)
	}
}

// writeSynced replaces a file atomically and durably.
func writeSynced(path string, data []byte) error {
	temporary := path + ".tmp"
	f, err := os.OpenFile(temporary, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o640)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(temporary, path); err != nil {
		return err
	}
	return dirs.Sync(filepath.Dir(path))
}
