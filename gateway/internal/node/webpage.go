package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/listen"
	"forebay/gateway/internal/server/page"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

var oneBatch = forward.New("batch", (*localLane).oneBatch)

// Page implements [admin.PageNode].
func (v *views) Page() admin.WebPage { return v.page }

// runPage takes the samples of the web page until stop is called. A sample may wait for a disk
// that hangs, so stop does not wait long for it.
func (v *views) runPage() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		v.page.Run(ctx)
	}()
	return func() {
		cancel()
		v.records.Close()
		select {
		case <-ended:
		case <-time.After(listen.ShutdownTimeout):
		}
	}
}

// pagePorts is the node, as its web page sees it.
type pagePorts struct{ n *Node }

func (p pagePorts) Survey(ctx context.Context, watched bool) (api.Status, *api.Cluster) {
	switch {
	case p.n.config.Cluster == nil:
		return admin.Survey(ctx, p.n.views)
	case watched:
		return admin.Survey(ctx, p.n.inCluster())
	}
	return p.n.inCluster().Overview(ctx), nil
}

func (p pagePorts) Logs() []page.Log {
	lanes := p.n.localLanes()
	logs := make([]page.Log, len(lanes))
	for k, local := range lanes {
		if l, _ := local.view(); l != nil {
			logs[k] = pageLog{l, local}
		}
	}
	return logs
}

// pageLog is a lane, as the web page sees it.
type pageLog struct {
	*replicate.Lane
	local *localLane
}

func (l pageLog) Current() bool {
	if _, lead := l.local.view(); lead != nil {
		return true
	}
	return l.Leader() != "" && l.local.caughtUp.Load()
}

func (l pageLog) Routes(sink string) func(seq uint64) func(topic string) bool {
	if recorded := destinations.Routes(l.Lane, sink); recorded != nil {
		return recorded
	}
	gets := record.SelectTopics(l.local.current().Sinks[sink].Selectors())
	return func(uint64) func(string) bool { return gets }
}

func (p pagePorts) Configured() map[string]page.Sink {
	c, all := p.n.current(), map[string]page.Sink{}
	for name, sink := range c.Sinks {
		all[name] = page.Sink{Gets: c.SinkGets(name), Gather: time.Duration(sink.Gathering().Time)}
	}
	return all
}

func (p pagePorts) Room() api.Room {
	c, disk := p.n.current(), ports(p).Disk()
	room := api.Room{
		Log: disk.Log, MaxLog: disk.MaxLog, Free: disk.Free, MinFree: disk.MinFree,
		MaxParked: int64(min(c.Parked.MaxBytes, c.WAL.MaxBytes/4)), MaxBatches: replicate.MaxBatches,
		RetentionSeconds: time.Duration(c.WAL.Retention).Seconds(), ParkedRecords: map[string][]int64{},
	}
	lanes := p.n.localLanes()
	for k, local := range lanes {
		if l, _ := local.view(); l != nil {
			room.Parked += l.ParkedBytes()
			room.Batches = max(room.Batches, l.KeptBatches())
			room.Gaps += l.GapsEver() + uint64(len(local.backfillGaps(l)))
			for sink, records := range l.ParkedBySink() {
				if room.ParkedRecords[sink] == nil {
					room.ParkedRecords[sink] = make([]int64, len(lanes))
				}
				room.ParkedRecords[sink][k] = records
			}
		}
	}
	return room
}

// Batch asks the leader, which alone knows failed attempts. A leader of 0.2 cannot be asked.
func (p pagePorts) Batch(ctx context.Context, lane uint32, seq uint64) (api.Batch, error) {
	local, err := p.n.laneAt(lane)
	if err != nil {
		return api.Batch{}, err
	}
	asking, cancel := context.WithTimeout(ctx, forward.AskTimeout)
	defer cancel()
	if b, err := oneBatch.Call(asking, ports(p), lane, seq); err == nil || errors.Is(err, api.ErrNotFound) {
		return b, err
	}
	return local.oneBatch(ctx, seq)
}

// oneBatch describes a batch. A finished delivery keeps the error of its last failed attempt.
func (local *localLane) oneBatch(_ context.Context, seq uint64) (api.Batch, error) {
	l, lead, err := local.opened()
	if err != nil {
		return api.Batch{}, err
	}
	found := l.Batches(seq, 1)
	id := api.ShortBatch(record.BatchID{Lane: local.number, Seq: seq}.String())
	switch {
	case seq > l.LastSeq():
		return api.Batch{}, forward.Refuse(api.ErrNotFound, "batch %s has not been cut yet", id)
	case len(found) == 0 || found[0].ID.Seq != seq:
		return api.Batch{}, forward.Refuse(api.ErrNotFound, "batch %s is no longer in the log", id)
	}
	b := batchOf(l, lead, found[0], lead.failingSinks())
	if lead == nil {
		return b, nil
	}
	deliveries := lead.batcher.Deliveries(seq)
	for i := range b.Sinks {
		shown := &b.Sinks[i]
		if at := slices.IndexFunc(deliveries, func(d batcher.Delivery) bool { return d.Sink == shown.Name }); at >= 0 {
			shown.Error = deliveries[at].Error
		}
	}
	return local.completeBatch(b), nil
}
