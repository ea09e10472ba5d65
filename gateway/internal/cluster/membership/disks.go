package membership

import (
	"sync"
	"time"

	"forebay/replicate"
)

// disks remembers the last report on each other node's disk. A report never expires, because a
// node that ended with a full disk comes back with a full disk.
type disks struct {
	mu   sync.Mutex
	last map[string]diskReport
}

type diskReport struct {
	replicate.Disk
	at time.Time
}

func (d *disks) update(node string, r Report) {
	d.mu.Lock()
	defer d.mu.Unlock()
	disk := replicate.Disk{Free: r.Free, MinFree: r.MinFree, Log: r.Log, MaxLog: r.MaxLog}
	d.set(node, diskReport{disk, time.Now()})
}

// of returns the state of a node's disk. awayTime is how long a silent node is still counted on to
// store blocks. For a node that never reported, it counts from the first call.
func (d *disks) of(node string, awayTime time.Duration) replicate.Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	r, known := d.last[node]
	if !known {
		r.at = time.Now()
		d.set(node, r)
	}
	r.Away = time.Since(r.at) > awayTime
	return r.Disk
}

func (d *disks) set(node string, r diskReport) {
	if d.last == nil {
		d.last = map[string]diskReport{}
	}
	d.last[node] = r
}

// OtherDisks returns the disks of a lane's other voters, by node id. A nil lane has none.
func (m *Manager) OtherDisks(l *replicate.Lane) map[string]replicate.Disk {
	others := map[string]replicate.Disk{}
	if l == nil {
		return others
	}
	for _, member := range l.Members() {
		if member.Voter && member.Node != m.config.Node.ID {
			others[member.Node] = m.disks.of(member.Node, m.config.PeerTimeouts().Report)
		}
	}
	return others
}
