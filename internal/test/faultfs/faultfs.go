package faultfs

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// objectsDir, in the backing directory, holds the files' contents while they are mounted.
const objectsDir = ".faultfs-objects"

// FS is a mounted file system. It is safe for concurrent use.
type FS struct {
	backing, dir string
	server       *fuse.Server

	mu       sync.Mutex
	disk     *disk
	handles  map[uint64]*node
	opened   uint64     // the highest handle so far
	released *sync.Cond // on mu; signalled when a handle is closed
	cut      chan struct{}
	isCut    bool
	capacity int64
	trace    *Trace

	rulesMu sync.Mutex
	rules   []*Injection
}

// Mount mounts the files of backing at mountpoint. Both directories must exist, and the files
// count as durable. Do not touch backing while it is mounted. After Close it holds the tree.
func Mount(backing, mountpoint string) (*FS, error) {
	f := &FS{backing: backing, dir: mountpoint, handles: map[uint64]*node{}, cut: make(chan struct{})}
	f.released = sync.NewCond(&f.mu)
	objects := filepath.Join(backing, objectsDir)
	if err := os.Mkdir(objects, 0o700); err != nil {
		return nil, fmt.Errorf("making room for the files of %s: %w", backing, err)
	}
	f.disk = newDisk(func(id uint64) store {
		return &object{name: filepath.Join(objects, strconv.FormatUint(id, 10))}
	})
	if err := f.adopt(); err != nil {
		return nil, fmt.Errorf("taking over %s: %w", backing, err)
	}
	server, err := fuse.NewServer(&service{RawFileSystem: fuse.NewDefaultRawFileSystem(), FS: f}, mountpoint, &fuse.MountOptions{
		FsName: "faultfs", Name: "faultfs",
		DirectMountStrict: true, AllowOther: true, DisableXAttrs: true, DisableReadDirPlus: true,
		MaxWrite: 1 << 20,
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("mounting %s (needs root and /dev/fuse): %w", mountpoint, err),
			f.writeBack())
	}
	f.server = server
	go server.Serve()
	if err := server.WaitMount(); err != nil {
		return nil, errors.Join(fmt.Errorf("mounting %s: %w", mountpoint, err), f.Close())
	}
	return f, nil
}

// Dir returns the mount point.
func (f *FS) Dir() string { return f.dir }

// Close removes all rules and unmounts. The backing directory then holds the tree as programs last
// saw it. If a process still uses the mount, Close detaches it and returns an error.
func (f *FS) Close() error {
	f.rulesMu.Lock()
	rules := slices.Clone(f.rules)
	f.rulesMu.Unlock()
	for _, r := range rules {
		r.Remove()
	}
	if err := f.server.Unmount(); err != nil {
		f.PowerCut()
		_ = unix.Unmount(f.dir, detach) // the first error is the one to report
		return fmt.Errorf("unmounting %s: %w", f.dir, err)
	}
	return f.writeBack()
}

// adopt imports the files of the backing directory.
func (f *FS) adopt() error {
	dirs := map[string]*node{".": f.disk.root}
	err := filepath.WalkDir(f.backing, func(p string, entry fs.DirEntry, err error) error {
		rel, relErr := filepath.Rel(f.backing, p)
		if err = errors.Join(err, relErr); err != nil {
			return err
		}
		if rel == objectsDir {
			return fs.SkipDir
		}
		if rel == "." {
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		up := dirs[filepath.Dir(rel)]
		n, err := f.disk.create(up, entry.Name(), 0, entry.IsDir(), uint32(info.Mode().Perm()))
		if err != nil {
			return err
		}
		if entry.IsDir() {
			dirs[rel] = n
			return nil
		}
		o := n.data.(*object)
		n.size, o.length = info.Size(), info.Size()
		return os.Rename(p, o.name)
	})
	for _, dir := range dirs {
		err = errors.Join(err, f.disk.sync(dir))
	}
	for rel := range dirs {
		if rel != "." && filepath.Dir(rel) == "." {
			err = errors.Join(err, os.RemoveAll(filepath.Join(f.backing, rel)))
		}
	}
	return err
}

// writeBack writes the tree into the backing directory.
func (f *FS) writeBack() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.disk.walk(func(p string, n *node) error {
		to := filepath.Join(f.backing, p)
		if n.dir {
			return os.MkdirAll(to, 0o700|fs.FileMode(n.perm))
		}
		if err := f.disk.sync(n); err != nil {
			return err
		}
		o := n.data.(*object)
		if err := o.open(); err != nil { // this also creates an empty file
			return err
		}
		o.idle()
		return errors.Join(os.Chmod(o.name, fs.FileMode(n.perm)), os.Link(o.name, to))
	})
	return errors.Join(err, os.RemoveAll(filepath.Join(f.backing, objectsDir)))
}

// Inject activates a rule. Rules apply in the order of injection. Each rule counts its own
// matches, and the effects of several rules add up.
func (f *FS) Inject(r Rule) (*Injection, error) {
	i, err := newInjection(r, func(i *Injection) {
		f.rulesMu.Lock()
		defer f.rulesMu.Unlock()
		f.rules = slices.DeleteFunc(slices.Clone(f.rules), func(other *Injection) bool { return other == i })
	})
	if err != nil {
		return nil, err
	}
	f.rulesMu.Lock()
	f.rules = append(slices.Clone(f.rules), i)
	f.rulesMu.Unlock()
	if i.rule.Op&OpRead != 0 {
		f.forgetCached(i.matches)
	}
	return i, nil
}

// forgetCached empties the page cache of the matching files. It notifies the kernel without
// holding mu, because the kernel may be waiting for a read.
func (f *FS) forgetCached(matches func(string) bool) {
	f.mu.Lock()
	var ids []uint64
	for id, n := range f.disk.nodes {
		if !n.dir && n.lookups > 0 && matches(n.path()) {
			ids = append(ids, id)
		}
	}
	f.mu.Unlock()
	for _, id := range ids {
		f.server.InodeNotify(id, 0, 0)
	}
}

// SetCapacity sets the size of the disk in bytes, for statfs and for writes. A write beyond it
// gets ENOSPC. Existing files may already exceed it. With 0, only the backing directory limits the
// size.
func (f *FS) SetCapacity(bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.capacity = bytes
}

// Used returns the bytes that the files take, each rounded up to 4 KiB.
func (f *FS) Used() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.disk.used()
}

// PowerCut makes every later operation fail. Operations that hang by a rule fail too.
func (f *FS) PowerCut() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cutLocked()
}

func (f *FS) cutLocked() {
	if !f.isCut {
		f.isCut = true
		close(f.cut)
	}
}

// WasCut returns a channel that is closed by a power cut, from PowerCut or from a rule. Restore
// replaces the channel.
func (f *FS) WasCut() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cut
}

// Restore brings the power back. It cuts the power first if that has not happened. It waits until
// all files are closed, or ctx ends. keep selects the unsynced changes that survive, and they
// become durable. Rules stay active.
func (f *FS) Restore(ctx context.Context, keep Keep) error {
	defer context.AfterFunc(ctx, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.released.Broadcast()
	})()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cutLocked()
	for len(f.handles) > 0 && ctx.Err() == nil {
		f.released.Wait()
	}
	if len(f.handles) > 0 {
		return fmt.Errorf("restoring %s: %d files are still open, %s among them: %w", f.dir, len(f.handles),
			f.someOpen(), context.Cause(ctx))
	}
	if err := f.disk.crash(keep); err != nil {
		return fmt.Errorf("restoring %s: %w", f.dir, err)
	}
	f.isCut, f.cut = false, make(chan struct{})
	f.trace = nil
	return nil
}

func (f *FS) someOpen() string {
	for _, n := range f.handles {
		return n.path()
	}
	return "none"
}

// crash reduces the disk to what survives a power cut.
func (d *disk) crash(keep Keep) error {
	dirty := d.unsynced()
	choose := decided(dirty, keep.choose(dirty))
	left := newDisk(d.newStore)
	left.ids, left.seq = d.ids, d.seq
	made := map[*node]*node{d.root: left.root}
	err := d.survivors(choose, func(_ string, old *node, names map[string]*node) error {
		dir := made[old]
		for name, child := range names {
			n := made[child]
			if n != nil && n.dir {
				continue // already linked under another name
			}
			if n == nil {
				left.ids++ // a new id, so that nothing in the kernel's caches applies
				n = &node{id: left.ids, dir: child.dir, perm: child.perm, mtime: time.Now()}
				left.nodes[n.id] = n
				made[child] = n
				if n.dir {
					n.entries, n.stable = map[string]*node{}, map[string]*node{}
				} else {
					n.data = child.data
					if err := applyToFile(n.data, child.dirty, choose); err != nil {
						return err
					}
					n.size = n.data.size()
				}
			}
			left.set(dir, name, n)
			dir.stable[name] = n
			n.refs++
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, old := range d.nodes {
		if !old.dir && made[old] == nil {
			old.data.remove()
		}
	}
	*d = *left
	return nil
}

// Record begins a trace and drops the previous one. The current tree counts as durable in it.
func (f *FS) Record() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	start, err := f.disk.image()
	if err != nil {
		return err
	}
	f.trace = &Trace{start: start, seed: maphash.MakeSeed()}
	return nil
}

// Trace ends the recording and returns it, or nil if there was none.
func (f *FS) Trace() *Trace {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.trace
	f.trace = nil
	return t
}

// note adds an event to the trace. The caller holds mu.
func (f *FS) note(e Event) {
	if f.trace != nil {
		f.trace.Events = append(f.trace.Events, e)
	}
}
