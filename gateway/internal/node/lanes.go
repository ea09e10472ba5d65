package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"forebay/gateway/internal/config/resources"
	"forebay/internal/base/awake"
	"forebay/internal/storage/datadir"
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
	lanes := n.makeLanes(dir, boot)
	n.members.Reset()

	// The lanes outlive ctx, because a graceful stop still appends and delivers.
	lifetime, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	var leading, running sync.WaitGroup
	endings := make([]error, len(lanes))
	for k, local := range lanes {
		leading.Add(1)
		running.Go(func() {
			led := sync.OnceFunc(leading.Done)
			defer led()
			endings[k] = local.CompleteError(local.run(ctx, lifetime, led))
		})
	}
	if n.hub() != nil {
		n.monitor(lifetime, &running)
	}
	n.scrub(lifetime, &running)
	running.Go(func() { n.followLog(lifetime) })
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
	patience, cancel := awake.WithTimeout(context.Background(), grace)
	defer cancel()
	select {
	case <-ended:
		return nil
	case <-patience.Done():
	}
	if failed == nil {
		failed = fmt.Errorf("shutdown did not finish within node.stopTimeout (%s): %s; undelivered records remain in the log",
			time.Duration(n.config.Node.StopTimeout), n.whatHangs())
	}
	return abandoned{failed}
}

// run opens, leads and closes the lane, until lifetime ends or the node fails. A damaged lane is
// repaired and opened again. run calls led once the lane will lead no more.
func (local *localLane) run(stop, lifetime context.Context, led func()) error {
	for {
		err := local.runOnce(stop, lifetime, led)
		if isAbandoned(err) {
			local.fail(err) // an abandoned part may still use the log
		}
		if err == nil || isAbandoned(err) || lifetime.Err() != nil {
			return err
		}
		mending, end := context.WithCancel(lifetime)
		context.AfterFunc(stop, end) // the next start finds unmended damage again
		err = local.mend(mending, err)
		end()
		if stop.Err() != nil {
			return nil
		}
		if err != nil {
			local.fail(err)
			return nil
		}
	}
}

// runOnce opens the lane, runs it, and closes it.
func (local *localLane) runOnce(stop, lifetime context.Context, led func()) (err error) {
	local.CaughtUp.Store(false)
	l, log, err := local.open()
	if err != nil {
		return err
	}
	defer func() {
		local.setLane(nil)
		if err = closeLane(l, err); !isAbandoned(err) {
			err = errors.Join(err, log.Close())
		}
	}()
	if local.node.hub() != nil {
		founding, end := context.WithCancel(lifetime)
		var campaigning sync.WaitGroup
		campaigning.Go(func() { local.node.members.CampaignForNewLane(founding, local.Number, lanePorts{local}, l) })
		defer campaigning.Wait()
		defer end()
	}
	err = local.leadUntil(stop, lifetime, l)
	if err == nil {
		led()
	}
	return err
}

// open opens the lane's log and starts the lane.
func (local *localLane) open() (*replicate.Lane, *wal.Log, error) {
	local.setStage("the log is being opened")
	defer local.setStage("")
	defer local.node.disk.Watch("opening the log")()
	path, err := local.dir.MakeLane(local.Number)
	if err != nil {
		return nil, nil, err
	}
	log, err := local.openLog(path)
	if err != nil {
		return nil, nil, err
	}
	l, err := replicate.Open(local.laneConfig(path, log))
	if errors.Is(err, replicate.ErrForeign) {
		err = fmt.Errorf("%w; run `forebay wal verify` for repair advice", err)
	}
	if err != nil {
		return nil, nil, errors.Join(err, log.Close())
	}
	if err = local.node.members.CheckAlone(local.Number, l, local.dir.Incarnation()); err == nil {
		err = local.dir.RecordLane(local.Number)
	}
	if err != nil {
		return nil, nil, errors.Join(closeLane(l, err), log.Close())
	}
	local.setLane(l)
	local.catchUp()
	return l, log, nil
}

func (local *localLane) openLog(path string) (*wal.Log, error) {
	newest, err := replicate.NewestSnapshot(path)
	if err != nil {
		return nil, fmt.Errorf("looking for the newest snapshot in %s: %w", path, err)
	}
	recent := resources.RecentEntries(int64(local.node.config.Node.Memory), local.node.config.Cluster != nil)
	log, err := wal.Open(wal.Config{
		Dir: path, SnapshotIndex: newest.Index, SnapshotTerm: newest.Term, SnapshotTaken: newest.TakenHere,
		KeepStart: replicate.KeepStart,
		RingBytes: recent / int64(local.bootstrap.Lanes), StallTimeout: time.Duration(local.node.config.WAL.StallTimeout),
		OnFailure: local.logFailed, LockWait: cmp.Or(local.node.machine.lockWait, -1), Files: local.node.machine.files,
		Logger: local.node.partLogger, Registerer: local.node.metrics, Lane: fmt.Sprint(local.Number),
	})
	if errors.Is(err, wal.ErrInUse) {
		err = fmt.Errorf("%w: %w", datadir.ErrInUse, err)
	}
	return log, err
}

func (local *localLane) laneConfig(path string, log *wal.Log) replicate.Config {
	c, b, limits := local.node.config, local.bootstrap, local.node.laneLimits()
	cfg := replicate.Config{
		NodeID: c.Node.ID, Gateway: c.Node.Gateway, Lane: local.Number, Lanes: b.Lanes, Dir: path, Store: log, Incarnation: local.dir.Incarnation(),
		LogID: b.LogID, Voters: b.Voters, Join: b.Join,
		ReadCacheBytes: resources.ReadCache(int64(c.Node.Memory)) / int64(b.Lanes),
		InFlightBytes:  int64(c.WAL.InFlightBytes), SnapshotBytes: limits.SnapshotBytes,
		Retention: limits.Retention, MaxBytes: limits.MaxBytes, MinFree: limits.MinFree,
		HardFree: limits.HardFree, Free: local.node.disk.LaneFree(path),
		ParkedMaxBytes: limits.ParkedMaxBytes, Beside: local.otherLanesBytes, Logger: local.node.partLogger, Registerer: local.node.metrics, Lost: local.lost,
		AtDisk: func() func() { return local.node.disk.Watch("writing the Raft term, the vote or a snapshot") },
	}
	if local.node.hub() != nil {
		cfg.Connect, cfg.Readable, cfg.Astray, cfg.Others = local.connect, local.node.lanes.Readable, local.node.clockSkewed, local.otherDisks
		cfg.ElectionTimeout = time.Duration(c.Cluster.ElectionTimeout)
	}
	return cfg
}

func (local *localLane) otherDisks() map[string]replicate.Disk {
	l, _ := local.View()
	return local.node.members.OtherDisks(l)
}

// otherLanesBytes gives the bytes that the other lanes use of the node's limits, whoever leads
// them. Closed lanes are not counted.
func (local *localLane) otherLanesBytes() (log, parked int64) {
	for _, other := range local.node.localLanes() {
		if l, _ := other.View(); other != local && l != nil {
			parked += l.ParkedBytes()
		}
	}
	return local.node.logBytes(local), parked
}

// logBytes sums the logs of all open lanes. It skips the given lane, which may be nil.
func (n *Node) logBytes(but *localLane) (sum int64) {
	for _, local := range n.localLanes() {
		if l, _ := local.View(); local != but && l != nil {
			sum += l.LogBytes()
		}
	}
	return sum
}

// closeLane closes the lane after a run that ended with err.
func closeLane(l *replicate.Lane, err error) error {
	ctx, cancel := awake.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	closing := l.Close(ctx)
	if ctx.Err() != nil {
		return abandoned{errors.Join(err, closing)}
	}
	return errors.Join(err, closing)
}
