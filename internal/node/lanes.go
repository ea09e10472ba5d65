package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"forebay/internal/datadir"
	"forebay/internal/membership"
	"forebay/replicate"
	"forebay/wal"
)

// runLanes runs all lanes until ctx ends or the node fails. All lanes have ended when it returns,
// unless the error is abandoned.
func (n *Node) runLanes(ctx context.Context, dir *datadir.Dir) error {
	boot, leave, err := n.join(ctx, dir)
	if err != nil {
		return unlessStopped(ctx, err)
	}
	defer leave()
	lanes := make([]*localLane, boot.Lanes)
	for k := range lanes {
		lanes[k] = &localLane{Node: n, number: uint32(k), dir: dir, bootstrap: boot, handOvers: make(chan *membership.HandOver), damaged: make(chan error, 1)}
	}
	n.mu.Lock()
	n.lanes, n.stage = lanes, ""
	n.mu.Unlock()
	n.members.Reset()

	// The lanes outlive ctx, because a graceful stop still appends and delivers.
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	var leading, running sync.WaitGroup
	endings := make([]error, len(lanes))
	for k, h := range lanes {
		leading.Add(1)
		running.Go(func() {
			led := sync.OnceFunc(leading.Done)
			defer led()
			endings[k] = h.completed(h.run(ctx, life, led))
		})
	}
	if n.hub() != nil {
		n.monitor(life, &running)
	}
	n.scrub(life, &running)
	running.Go(func() { n.followLog(life) })
	failed := n.waitForStop(ctx, done(&leading))
	end()
	if err := n.awaitLeads(n.machine.endGrace, done(&leading), failed); err != nil {
		return err
	}
	running.Wait()
	return errors.Join(append([]error{failed}, endings...)...)
}

// done returns a channel that is closed when the group has finished.
func done(group *sync.WaitGroup) <-chan struct{} {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		group.Wait()
	}()
	return ended
}

// awaitLeads waits for the leads of all lanes to end. After grace it abandons them.
func (n *Node) awaitLeads(grace time.Duration, ended <-chan struct{}, failed error) error {
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case <-ended:
		return nil
	case <-timer.C:
	}
	if failed == nil {
		failed = fmt.Errorf("not all has ended within node.stopTimeout (%s): %s; what is not delivered stays in the log",
			time.Duration(n.config.Node.StopTimeout), n.whatHangs())
	}
	return abandoned{failed}
}

// run opens, leads and closes the lane, until life ends or the node fails. A damaged lane is
// mended and opened again. run calls led once the lane will lead no more.
func (h *localLane) run(stop, life context.Context, led func()) error {
	for {
		err := h.runOnce(stop, life, led)
		if isAbandoned(err) {
			h.fail(err) // an abandoned part may still use the log
		}
		if err == nil || isAbandoned(err) || life.Err() != nil {
			return err
		}
		mending, end := context.WithCancel(life)
		context.AfterFunc(stop, end) // the next start finds unmended damage again
		err = h.mend(mending, err)
		end()
		if stop.Err() != nil {
			return nil
		}
		if err != nil {
			h.fail(err)
			return nil
		}
	}
}

// runOnce opens the lane, runs it, and closes it.
func (h *localLane) runOnce(stop, life context.Context, led func()) (err error) {
	h.caughtUp.Store(false)
	l, log, err := h.open()
	if err != nil {
		return err
	}
	defer func() {
		h.setLane(nil)
		if err = closeLane(l, err); !isAbandoned(err) {
			err = errors.Join(err, log.Close())
		}
	}()
	err = h.leadUntil(stop, life, l)
	if err == nil {
		led()
	}
	return err
}

// open opens the lane's log and starts the lane.
func (h *localLane) open() (*replicate.Lane, *wal.Log, error) {
	h.setStage("the log is being opened")
	defer h.setStage("")
	defer h.watchDisk("opening the log")()
	path, err := h.dir.MakeLane(h.number)
	if err != nil {
		return nil, nil, err
	}
	log, err := h.openLog(path)
	if err != nil {
		return nil, nil, err
	}
	l, err := replicate.Open(h.laneConfig(path, log))
	if errors.Is(err, replicate.ErrForeign) {
		err = fmt.Errorf("%w: `forebay wal verify` says what helps", err)
	}
	if err != nil {
		return nil, nil, errors.Join(err, log.Close())
	}
	if err = h.members.CheckAlone(h.number, l, h.dir.Incarnation()); err == nil {
		err = h.dir.RecordLane(h.number)
	}
	if err != nil {
		return nil, nil, errors.Join(closeLane(l, err), log.Close())
	}
	h.setLane(l)
	h.catchUp()
	return l, log, nil
}

func (h *localLane) openLog(path string) (*wal.Log, error) {
	newest, err := replicate.NewestSnapshot(path)
	if err != nil {
		return nil, fmt.Errorf("looking for the newest snapshot in %s: %w", path, err)
	}
	log, err := wal.Open(wal.Config{
		Dir: path, SnapshotIndex: newest.Index, SnapshotTerm: newest.Term, SnapshotTaken: newest.TakenHere,
		KeepStart: replicate.KeepStart,
		RingBytes: int64(h.config.Node.Memory) / 8 / int64(h.bootstrap.Lanes), StallTimeout: time.Duration(h.config.WAL.StallTimeout),
		OnFailure: h.logFailed, LockWait: cmp.Or(h.machine.lockWait, -1), Files: h.machine.files,
		Logger: h.partLogger, Registerer: h.metrics, Lane: fmt.Sprint(h.number),
	})
	if errors.Is(err, wal.ErrInUse) {
		err = fmt.Errorf("%w: %w", datadir.ErrInUse, err)
	}
	return log, err
}

func (h *localLane) laneConfig(path string, log *wal.Log) replicate.Config {
	c, b, limits := h.config, h.bootstrap, h.laneLimits()
	cfg := replicate.Config{
		NodeID: c.Node.ID, Gateway: c.Node.Gateway, Lane: h.number, Lanes: b.Lanes, Dir: path, Store: log, Incarnation: h.dir.Incarnation(),
		LogID: b.LogID, Voters: b.Voters, Join: b.Join,
		InFlightBytes: int64(c.WAL.InFlightBytes), SnapshotBytes: limits.SnapshotBytes,
		Retention: limits.Retention, MaxBytes: limits.MaxBytes, MinFree: limits.MinFree,
		HardFree: limits.HardFree, Free: h.laneFree(path),
		ParkedMaxBytes: limits.ParkedMaxBytes, Beside: h.otherLanesBytes, Logger: h.partLogger, Registerer: h.metrics, Lost: h.lost,
		AtDisk: func() func() { return h.watchDisk("keeping the term, the vote or a snapshot") },
	}
	if h.hub() != nil {
		cfg.Connect, cfg.Readable, cfg.Astray, cfg.Others = h.connect, h.readable, h.clockSkewed, h.otherDisks
	}
	return cfg
}

func (h *localLane) otherDisks() map[string]replicate.Disk {
	l, _ := h.view()
	return h.members.OtherDisks(l)
}

// otherLanesBytes gives the bytes that the other lanes use of the node's limits, whoever leads
// them. Closed lanes are not counted.
func (h *localLane) otherLanesBytes() (log, parked int64) {
	for _, other := range h.localLanes() {
		if l, _ := other.view(); other != h && l != nil {
			parked += l.ParkedBytes()
		}
	}
	return h.logBytes(h), parked
}

// logBytes sums the logs of all open lanes except but, which may be nil.
func (n *Node) logBytes(but *localLane) (sum int64) {
	for _, h := range n.localLanes() {
		if l, _ := h.view(); h != but && l != nil {
			sum += l.LogBytes()
		}
	}
	return sum
}

// closeLane closes the lane after a run that ended with err.
func closeLane(l *replicate.Lane, err error) error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	closing := l.Close(ctx)
	if ctx.Err() != nil {
		return abandoned{errors.Join(err, closing)}
	}
	return errors.Join(err, closing)
}
