package faultfs

import (
	"fmt"
	"path"
	"strings"
	"syscall"
	"time"
)

// sectorSize is the unit of an atomic write, in bytes. A write tears between sectors.
const sectorSize = 512

// disk is the model. It holds the tree that programs see. For each file and directory it also
// holds the durable state, and the ordered changes since. It is not safe for concurrent use.
type disk struct {
	root     *node
	nodes    map[uint64]*node
	ids      uint64 // the highest id so far
	seq      uint64 // the number of the newest change
	newStore func(id uint64) store
}

// node is a file or a directory.
type node struct {
	id    uint64
	dir   bool
	perm  uint32
	mtime time.Time
	name  string // its latest name, in the directory up; for traces and rules
	up    *node

	entries map[string]*node // directory: the entries that programs see
	stable  map[string]*node // directory: the durable entries

	data store // file: the durable bytes
	size int64 // file: the size that programs see

	dirty []*change // the changes since this node's last sync

	links   int    // names that programs see
	refs    int    // durable names, unsynced changes and handles that need the node
	handles int    // open handles, also counted in refs
	lookups uint64 // references that the kernel holds
}

// change is one unsynced modification of a node.
type change struct {
	seq  uint64
	kind changeKind
	off  int64  // of a write
	data []byte // of a write
	size int64  // of a resize
	// names are set atomically. A nil node unlinks the name.
	names []naming
}

type changeKind uint8

const (
	changeWrite changeKind = iota
	changeSize
	changeNames
)

type naming struct {
	name string
	node *node
}

func newDisk(newStore func(id uint64) store) *disk {
	d := &disk{nodes: map[uint64]*node{}, newStore: newStore}
	d.root = d.add(1, true, 0o755)
	d.root.links = 1
	d.ids = 16 // lower ids are reserved
	return d
}

// add creates a node without a name. An id of 0 takes the next free id.
func (d *disk) add(id uint64, dir bool, perm uint32) *node {
	if id == 0 {
		d.ids++
		id = d.ids
	}
	d.ids = max(d.ids, id)
	n := &node{id: id, dir: dir, perm: perm & 0o7777, mtime: time.Now()}
	if dir {
		n.entries, n.stable = map[string]*node{}, map[string]*node{}
	} else {
		n.data = d.newStore(id)
	}
	d.nodes[id] = n
	return n
}

func (d *disk) change(n *node, c change) {
	d.seq++
	c.seq = d.seq
	n.dirty = append(n.dirty, &c)
	n.mtime = time.Now()
	for _, g := range c.names {
		if g.node != nil {
			g.node.refs++
		}
	}
}

// set links n into dir. It replaces any node of that name.
func (d *disk) set(dir *node, name string, n *node) {
	if old := dir.entries[name]; old != nil {
		old.links--
	}
	dir.entries[name] = n
	n.links++
	n.name, n.up = name, dir
}

func (d *disk) unset(dir *node, name string) {
	dir.entries[name].links--
	delete(dir.entries, name)
}

// create makes a file or directory. An id of 0 takes the next free id.
func (d *disk) create(dir *node, name string, id uint64, isDir bool, perm uint32) (*node, error) {
	if dir.entries[name] != nil {
		return nil, syscall.EEXIST
	}
	n := d.add(id, isDir, perm)
	d.set(dir, name, n)
	d.change(dir, change{kind: changeNames, names: []naming{{name, n}}})
	return n, nil
}

func (d *disk) link(n, dir *node, name string) error {
	if n.dir {
		return syscall.EPERM
	}
	if dir.entries[name] != nil {
		return syscall.EEXIST
	}
	d.set(dir, name, n)
	d.change(dir, change{kind: changeNames, names: []naming{{name, n}}})
	return nil
}

// unlink removes the name of a file, or of a directory if isDir.
func (d *disk) unlink(dir *node, name string, isDir bool) error {
	n := dir.entries[name]
	switch {
	case n == nil:
		return syscall.ENOENT
	case isDir && !n.dir:
		return syscall.ENOTDIR
	case !isDir && n.dir:
		return syscall.EISDIR
	case isDir && len(n.entries) > 0:
		return syscall.ENOTEMPTY
	}
	d.unset(dir, name)
	d.change(dir, change{kind: changeNames, names: []naming{{name, nil}}})
	d.collect(n)
	return nil
}

func (d *disk) rename(dir *node, name string, to *node, newName string, keepOld bool) error {
	n, old := dir.entries[name], to.entries[newName]
	switch {
	case n == nil:
		return syscall.ENOENT
	case old != nil && keepOld:
		return syscall.EEXIST
	case old == n:
		return nil
	case n.dir && dir != to:
		return syscall.EXDEV
	case old != nil && old.dir && !n.dir:
		return syscall.EISDIR
	case old != nil && !old.dir && n.dir:
		return syscall.ENOTDIR
	case old != nil && old.dir && len(old.entries) > 0:
		return syscall.ENOTEMPTY
	}
	d.set(to, newName, n)
	d.unset(dir, name)
	if dir == to {
		d.change(dir, change{kind: changeNames, names: []naming{{name, nil}, {newName, n}}})
	} else {
		d.change(to, change{kind: changeNames, names: []naming{{newName, n}}})
		d.change(dir, change{kind: changeNames, names: []naming{{name, nil}}})
	}
	if old != nil {
		d.collect(old)
	}
	return nil
}

// write records a write. It copies data.
func (d *disk) write(n *node, off int64, data []byte) {
	d.change(n, change{kind: changeWrite, off: off, data: append([]byte(nil), data...)})
	n.size = max(n.size, off+int64(len(data)))
}

func (d *disk) resize(n *node, size int64) {
	d.change(n, change{kind: changeSize, size: size})
	n.size = size
}

// read fills buf with the bytes that programs see, and returns their number.
func (d *disk) read(n *node, buf []byte, off int64) (int, error) {
	if off >= n.size {
		return 0, nil
	}
	buf = buf[:min(int64(len(buf)), n.size-off)]
	clear(buf)
	if have := n.data.size() - off; have > 0 {
		if err := n.data.readAt(buf[:min(int64(len(buf)), have)], off); err != nil {
			return 0, err
		}
	}
	for _, c := range n.dirty {
		switch c.kind {
		case changeWrite:
			if at := c.off - off; at >= 0 && at < int64(len(buf)) {
				copy(buf[at:], c.data)
			} else if at < 0 && -at < int64(len(c.data)) {
				copy(buf, c.data[-at:])
			}
		case changeSize:
			if at := max(c.size-off, 0); at < int64(len(buf)) {
				clear(buf[at:])
			}
		}
	}
	return len(buf), nil
}

// sync makes the changes of n durable.
func (d *disk) sync(n *node) error {
	dirty := n.dirty
	n.dirty = nil
	if !n.dir {
		return applyToFile(n.data, dirty, keepEverything)
	}
	for _, c := range dirty {
		for _, g := range c.names {
			old := n.stable[g.name]
			if g.node == nil {
				delete(n.stable, g.name)
			} else {
				n.stable[g.name] = g.node // takes over the change's reference
			}
			if old != nil {
				d.unref(old)
			}
		}
	}
	return nil
}

func (d *disk) unref(n *node) {
	n.refs--
	d.collect(n)
}

// collect drops a node that is unreachable, both now and after any crash.
func (d *disk) collect(n *node) {
	if n.links > 0 || n.refs > 0 || n.lookups > 0 || d.nodes[n.id] != n {
		return
	}
	delete(d.nodes, n.id)
	if !n.dir {
		n.data.remove()
		return
	}
	for _, c := range n.dirty {
		for _, g := range c.names {
			if g.node != nil {
				d.unref(g.node)
			}
		}
	}
	for _, child := range n.stable {
		d.unref(child)
	}
}

// used returns the bytes taken by the files that programs can reach.
func (d *disk) used() int64 {
	var sum int64
	for _, n := range d.nodes {
		if !n.dir && (n.links > 0 || n.handles > 0) {
			sum += blocks(n.size)
		}
	}
	return sum
}

// blockSize is the unit in which space is counted, in bytes.
const blockSize = 4096

func blocks(size int64) int64 { return (size + blockSize - 1) / blockSize * blockSize }

// path returns the latest path of n.
func (n *node) path() string {
	if n.up == nil {
		return "/"
	}
	return path.Join(n.up.path(), n.name)
}

// walk calls visit for each node that programs see, parents first, with its path.
func (d *disk) walk(visit func(p string, n *node) error) error {
	var down func(p string, n *node) error
	down = func(p string, n *node) error {
		if err := visit(p, n); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
		for _, name := range sortedKeys(n.entries) {
			if err := down(strings.TrimSuffix(p, "/")+"/"+name, n.entries[name]); err != nil {
				return err
			}
		}
		return nil
	}
	return down("/", d.root)
}
