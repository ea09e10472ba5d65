package replicate

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"forebay/internal/base/hold"
	"forebay/replicate/keep"
)

const (
	// The log and the disk are measured every spaceInterval, and after every measureEvery bytes of
	// blocks.
	spaceInterval = 250 * time.Millisecond
	measureEvery  = 4 << 20
)

// ErrNoInodes is the error of Config.Free for a disk that has free bytes but cannot create a file.
// Such a disk counts as full.
var ErrNoInodes = errors.New("the disk has no inodes left")

// HeldNoInodes is HeldMinFree with the cause ErrNoInodes.
const HeldNoInodes = hold.NoInodes

// space tracks whether there is room for blocks, on this node and on a majority. Only a leader
// holds intake. It also does so while the lane is drained.
type space struct {
	lane *Lane

	mu      sync.Mutex
	leading bool
	held    string
	changed chan struct{}
	// since counts the bytes admitted since the last measurement.
	since int64
	// stuck is set while a due release frees nothing. Due batches then do not count as freed.
	stuck bool
	// seen is the last measurement.
	seen keep.Usage
	// freeErr is set while Config.Free fails, so that the failure is logged once.
	freeErr bool
	wake    chan struct{}
}

func (s *space) init(l *Lane) {
	s.lane = l
	s.changed = make(chan struct{})
	s.wake = make(chan struct{}, 1)
}

func (s *space) limits() keep.Limits { return s.lane.limits.Load().room }

// open is called when a term begins, and close when it ends.
func (s *space) open() {
	s.mu.Lock()
	s.leading, s.stuck = true, false
	s.mu.Unlock()
	s.measure()
}

func (s *space) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leading = false
	s.setHeld("")
}

// heldReason returns why intake is held, and a channel that is closed when that changes.
func (s *space) heldReason() (string, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held, s.changed
}

// admit counts a block before it is written, and reports whether there is room for it.
func (s *space) admit(size int64) bool {
	s.mu.Lock()
	s.since += size
	due := s.since >= measureEvery
	held := s.held
	s.mu.Unlock()
	if held == "" && due {
		held = s.measure()
	}
	return held == ""
}

// measure measures the log and the disk, and holds or opens intake. It returns the reason for
// holding, or "".
func (s *space) measure() string {
	u := s.usage()
	view := s.lane.batchView()
	due := keep.DueByRoom(view, s.limits(), u)
	others := s.others()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since = 0
	s.seen = u
	if !s.leading {
		return ""
	}
	expected := u
	if !s.stuck {
		expected = u.After(view, due)
	}
	reason := cmp.Or(keep.HeldBy(s.held, s.limits(), expected), keep.HeldByOthers(s.held, others))
	if u.NoInodes { // the bytes that a release will free say nothing about inodes
		reason = HeldNoInodes
	}
	if s.lane.Drained() { // read under mu, so that an older measurement cannot end the hold
		reason = hold.Drain
	}
	s.setHeld(reason)
	if due > 0 && !s.stuck { // a stuck release waits for the next tick
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
	return s.held
}

// usage measures the log and the disk. If Config.Free fails, it keeps the last free space.
func (s *space) usage() keep.Usage {
	beside, _ := s.lane.cfg.Beside()
	leaving, own := s.lane.store.BytesBefore(0), s.lane.store.Bytes()
	u := keep.Usage{Bytes: own + beside, Beside: beside, Leaving: leaving, Batches: s.lane.keptBatches()}
	if s.limits().MinFree == 0 {
		return u
	}
	free, err := s.lane.cfg.Free()
	s.mu.Lock()
	defer s.mu.Unlock()
	if errors.Is(err, ErrNoInodes) {
		u.NoInodes, free, err = true, 0, nil
	}
	if err != nil {
		if !s.freeErr {
			s.lane.cfg.Logger.Error("failed to determine free disk space", "error", err)
		}
		s.freeErr = true
		u.Free, u.NoInodes = s.seen.Free, s.seen.NoInodes
		return u
	}
	s.freeErr = false
	u.Free = int64(min(free, 1<<62))
	return u
}

// others returns the disks of the other voters. It returns nil unless this node leads.
func (s *space) others() map[string]Disk {
	s.mu.Lock()
	leading := s.leading
	s.mu.Unlock()
	if !leading || s.lane.cfg.Others == nil {
		return nil
	}
	return s.lane.cfg.Others()
}

// setHeld changes the reason for holding intake. The caller holds mu.
func (s *space) setHeld(reason string) {
	if reason == s.held {
		return
	}
	switch {
	case !s.leading: // the term has ended, and nothing resumes
	case reason == "":
		s.lane.cfg.Logger.Info("ingestion resumed", "after", s.held)
	case reason == hold.Drain:
		s.lane.cfg.Logger.Warn("ingestion paused by a drain; run `forebay drain --undo` to resume")
	default:
		s.lane.cfg.Logger.Warn("ingestion paused for lack of space", "reason", reason, "log_bytes", s.seen.Bytes, "free_bytes", s.seen.Free, "batches", s.seen.Batches,
			"help", "if a sink is preventing the log from releasing batches, run `forebay sinks detach NAME` to free the space")
	}
	s.held = reason
	s.lane.metrics.setHeld(reason)
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *space) setStuck(stuck bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stuck = stuck
}

// lowOnRoom reports whether this node is close to MaxBytes or MinFree, whether it leads or not.
func (s *space) lowOnRoom() bool {
	u := s.usage()
	return (s.limits().MaxBytes > 0 && u.Bytes >= keep.EaseBytes(s.limits().MaxBytes)) ||
		(s.limits().MinFree > 0 && u.Free < keep.EaseFree(s.limits().MinFree))
}

// leastFree is the free space that copies of parked records must leave below HardFree.
const leastFree = 8 << 20

// roomForCopies reports whether there is room to copy parked records. left is the number of bytes
// still to copy. Copies may go below HardFree if all of them fit, including those of other lanes.
// Without the copies the log could not shrink at all.
func (s *space) roomForCopies(left int64) bool {
	if s.lane.cfg.Free == nil || s.lane.limits.Load().HardFree <= 0 {
		return true
	}
	_, beside := s.lane.cfg.Beside()
	least := min(s.lane.limits.Load().HardFree, leastFree+left+beside)
	// The bound for other nodes is the same percentage of their MinFree as least is of ours.
	return s.usage().Free >= least && keep.Lacking(s.others(), (least*100+s.limits().MinFree-1)/s.limits().MinFree-100) == ""
}
