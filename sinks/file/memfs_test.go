package file

import (
	"bytes"
	"io/fs"
	"maps"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"forebay/sinks/sinktest"
)

// memDisk is a directory on a disk that can lose power. It keeps synced bytes and names apart from
// unsynced ones.
type memDisk struct {
	mu sync.Mutex
	// names holds the entries that processes see. durable holds those on the disk.
	names, durable map[string]*inode
	locks          map[*inode]*memLane

	// left counts down to the step that fails. If it is negative, no step fails.
	left  int
	crash bool
	dead  bool
	steps int
}

type inode struct {
	data, synced, mark, syncedMark []byte
	pages, syncedPages             []byte
	folder                         bool
}

func newMemDisk() *memDisk {
	return &memDisk{names: map[string]*inode{}, durable: map[string]*inode{}, locks: map[*inode]*memLane{}, left: -1}
}

// step counts, and fails when its turn has come. The caller holds mu.
func (d *memDisk) step() error {
	if d.dead {
		return sinktest.ErrCrashed
	}
	d.steps++
	d.left--
	if d.left != -1 {
		return nil
	}
	d.dead = d.crash
	if d.crash {
		return sinktest.ErrCrashed
	}
	return sinktest.ErrInjected
}

// cut says which unsynced data survives a power cut.
type cut uint8

const (
	// keepAll stands for kill -9, which the page cache survives.
	keepAll cut = iota
	// dropAll loses every name and byte that was not synced.
	dropAll
	// keepNames loses bytes, but not names: files turn out short.
	keepNames
	// keepContents loses unsynced names. A file whose name survives keeps all its bytes.
	keepContents
)

func (c cut) String() string {
	return [...]string{"kill -9", "all unsynced lost", "names kept", "bytes kept"}[c]
}

// restart gives the disk to a new process, after a cut.
func (d *memDisk) restart(c cut) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dead, d.left = false, -1
	clear(d.locks)
	if c == keepAll {
		return
	}
	if c == dropAll || c == keepContents {
		d.names = copyNames(d.durable)
	}
	for _, n := range d.names {
		if c == dropAll || c == keepNames {
			n.data, n.mark = bytes.Clone(n.synced), bytes.Clone(n.syncedMark)
			n.pages = bytes.Clone(n.syncedPages)
		}
		n.syncedPages = bytes.Clone(n.pages)
		n.synced, n.syncedMark = bytes.Clone(n.data), bytes.Clone(n.mark)
	}
	d.durable = copyNames(d.names)
}

func copyNames(m map[string]*inode) map[string]*inode {
	c := make(map[string]*inode, len(m))
	for k, v := range m {
		c[k] = v
	}
	return c
}

// nameOf is a path within the sink's directory.
func nameOf(path string) string { return strings.TrimPrefix(strings.TrimPrefix(path, "/out"), "/") }

func inDir(name, dir string) bool { return filepath.Dir("/out/"+name) == dir }

func (d *memDisk) MakeDir(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil || nameOf(dir) == "" {
		return err
	}
	name := nameOf(dir)
	if d.names[name] == nil {
		d.names[name] = &inode{folder: true}
	}
	if !d.names[name].folder {
		return syscall.ENOTDIR
	}
	d.durable[name] = d.names[name]
	return nil
}

func (d *memDisk) DirID(string) (dirID, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return dirID{1, 1}, d.step()
}

func (d *memDisk) List(dir string, fn func(string)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil {
		return err
	}
	for name := range d.names {
		if inDir(name, dir) {
			fn(filepath.Base(name))
		}
	}
	return nil
}

func (d *memDisk) ReadFile(path string) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil {
		return nil, err
	}
	n, ok := d.names[nameOf(path)]
	if !ok {
		return nil, fs.ErrNotExist
	}
	if n.folder {
		return nil, syscall.EISDIR
	}
	return bytes.Clone(n.data), nil
}

func (d *memDisk) Exists(path string) (bool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.names[nameOf(path)] != nil, d.step()
}

func (d *memDisk) Create(path string) (file, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil {
		return nil, err
	}
	name := nameOf(path)
	if _, ok := d.names[name]; ok {
		return nil, fs.ErrExist
	}
	n := &inode{}
	d.names[name] = n
	return &memFile{disk: d, inode: n}, nil
}

func (d *memDisk) rename(from, to string, over bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil {
		return err
	}
	from, to = nameOf(from), nameOf(to)
	n, ok := d.names[from]
	if !ok {
		return fs.ErrNotExist
	}
	if _, taken := d.names[to]; taken && !over {
		return fs.ErrExist
	}
	delete(d.names, from)
	d.names[to] = n
	return nil
}

func (d *memDisk) Publish(tmp, final string) error { return d.rename(tmp, final, false) }
func (d *memDisk) Replace(tmp, final string) error { return d.rename(tmp, final, true) }

func (d *memDisk) Remove(path string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil {
		return err
	}
	name := nameOf(path)
	if _, ok := d.names[name]; !ok {
		return fs.ErrNotExist
	}
	delete(d.names, name)
	return nil
}

func (d *memDisk) SyncDir(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil {
		return err
	}
	maps.DeleteFunc(d.durable, func(name string, _ *inode) bool { return inDir(name, dir) })
	for name, n := range d.names {
		if inDir(name, dir) {
			d.durable[name] = n
		}
	}
	return nil
}

func (d *memDisk) OpenLane(path string) (laneFile, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil {
		return nil, err
	}
	name := nameOf(path)
	if d.names[name] == nil {
		d.names[name] = &inode{}
	}
	return &memLane{memFile{disk: d, inode: d.names[name]}, name}, nil
}

type memFile struct {
	disk  *memDisk
	inode *inode
}

func (f *memFile) Write(p []byte) (int, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	wasDead := f.disk.dead
	if err := f.disk.step(); err != nil {
		if wasDead {
			return 0, err
		}
		f.inode.data = append(f.inode.data, p[:len(p)/2]...)
		return len(p) / 2, err
	}
	f.inode.data = append(f.inode.data, p...)
	return len(p), nil
}

func (f *memFile) Sync() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if err := f.disk.step(); err != nil {
		return err
	}
	f.inode.synced, f.inode.syncedPages = bytes.Clone(f.inode.data), bytes.Clone(f.inode.pages)
	return nil
}

func (f *memFile) Close() error { return nil }

type memLane struct {
	memFile
	name string
}

func (l *memLane) ReadMark() ([]byte, error) {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	return bytes.Clone(l.inode.mark), l.disk.step()
}

func (l *memLane) WriteMark(b []byte, durable bool) error {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	if err := l.disk.step(); err != nil {
		return err
	}
	l.inode.mark = bytes.Clone(b)
	if durable {
		l.inode.syncedMark = bytes.Clone(b)
	}
	return nil
}

func (l *memLane) ReadAt(b []byte, at int64) (int, error) {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	if err := l.disk.step(); err != nil {
		return 0, err
	}
	return bytes.NewReader(l.inode.pages).ReadAt(b, at)
}

// WriteAt writes half of its bytes when it fails.
func (l *memLane) WriteAt(b []byte, at int64) (int, error) {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	if l.disk.dead {
		return 0, sinktest.ErrCrashed
	}
	err := l.disk.step()
	if err != nil {
		b = b[:len(b)/2]
	}
	n := l.inode
	n.pages = append(n.pages, make([]byte, max(0, int(at)+len(b)-len(n.pages)))...)
	return copy(n.pages[at:], b), err
}

func (l *memLane) HasItsName() (bool, error) {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	return l.disk.names[l.name] == l.inode, l.disk.step()
}

func (l *memLane) TryLock() (bool, error) {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	if err := l.disk.step(); err != nil {
		return false, err
	}
	if holder := l.disk.locks[l.inode]; holder != nil && holder != l {
		return false, nil
	}
	l.disk.locks[l.inode] = l
	return true, nil
}

func (l *memLane) Unlock() error {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	delete(l.disk.locks, l.inode)
	return l.disk.step()
}

func (l *memLane) Read() ([]byte, error) {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	if err := l.disk.step(); err != nil {
		return nil, err
	}
	return bytes.Clone(l.inode.data), nil
}

func (l *memLane) Write(b []byte) error {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	if err := l.disk.step(); err != nil {
		return err
	}
	l.inode.data = bytes.Clone(b)
	l.inode.synced = bytes.Clone(b)
	return nil
}
