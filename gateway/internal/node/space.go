package node

import (
	"io/fs"
	"path/filepath"
)

// hardFree is the free space below which no block is written at all. It is half of wal.minFree, or
// more if needed. It must hold the blocks that all lanes may have in flight, and the entries that
// give space back.
func (n *Node) hardFree() int64 {
	c := &n.current().WAL
	return max(int64(c.MinFree)/2, 8<<20+int64(len(n.localLanes()))*int64(c.InFlightBytes))
}

// minFree is the free space below which the disk counts as full. The node then leads nothing, and
// takes no blocks if others can.
func (n *Node) minFree() int64 { return max(int64(n.current().WAL.MinFree), n.hardFree()) }

// keepReserve releases the reserve if the disk is nearly full, and makes it if there is space.
func (n *Node) keepReserve(dir string) {
	r := newReserve(dir, n.machine)
	given, err := r.give()
	if given {
		n.logger.Warn("the disk is nearly full: the reserve was given back so that the node can start; free some space", "dir", dir)
	}
	taken := false
	if err == nil && !given {
		taken, err = r.take()
	}
	switch {
	case err != nil:
		n.logger.Warn("no disk space is reserved for the day the disk is full", "dir", dir, "error", err)
	case !taken && !given:
		n.logger.Warn("no disk space is reserved for the day the disk is full: there is too little left", "dir", dir, "wanted_bytes", 2*reserveBytes)
	}
}

// warnQuarantine logs the size of quarantined lanes if the disk is nearly full. The node never
// deletes them, because they may hold the only copy of some records.
func (n *Node) warnQuarantine(data string) {
	defer n.watchDisk("looking at what was put aside")()
	free, err := n.machine.free(data)
	if err != nil {
		return
	}
	place, size := filepath.Join(data, "quarantine"), int64(0)
	_ = filepath.WalkDir(place, func(_ string, e fs.DirEntry, err error) error {
		// Unreadable files are not counted.
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			size += info.Size()
		}
		return err
	})
	if size > 0 && free < n.minFree()+size { // the other nodes will send as much again
		n.logger.Warn("the disk is nearly full, or soon will be, also of lanes that were put aside: they may be deleted once `forebay operator peers` shows this node level; "+
			"after an `operator recover` they may hold records that no other node has", "path", place, "bytes", size)
	}
}
