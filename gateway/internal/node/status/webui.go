package status

import (
	"context"
	"errors"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/inspect/recordview"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/listen"
	"forebay/gateway/internal/server/page"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

var oneBatch = forward.New("batch", laneReader.oneBatch)

// WebUI has the data of the web UI, and reads records for it and for `forebay tail`.
type WebUI struct {
	page    *page.Page
	records *recordview.Reader
}

// WebUIConfig holds what a [WebUI] needs. All fields are required.
type WebUIConfig struct {
	InForce *inforce.Config
	Lists   *Lists
	// Survey is page.Node.Survey.
	Survey func(ctx context.Context, watched bool) (api.Status, *api.Cluster)
	// Disk returns the free space and the size of all logs, with their limits.
	Disk func() replicate.Disk
}

// NewWebUI takes no samples until Run is called.
func NewWebUI(c WebUIConfig) *WebUI {
	records := recordview.New(recordPorts{c.Lists.Lanes, c.InForce})
	ports := pagePorts{
		lanes: c.Lists.Lanes, inForce: c.InForce, routing: &routingCache{inForce: c.InForce},
		lists: c.Lists, records: records, survey: c.Survey, disk: c.Disk,
	}
	return &WebUI{page: page.New(ports), records: records}
}

// SinkTraffic counts the records of each sink, by its name.
func (v *WebUI) SinkTraffic() map[string]page.SinkTraffic { return v.page.SinkTraffic() }

// Page implements [admin.PageNode].
func (v *WebUI) Page() admin.WebPage { return v.page }

// Run takes the samples of the web page until stop is called. A sample may wait for a disk
// that hangs, so stop does not wait long for it.
func (v *WebUI) Run() (stop func()) {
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
type pagePorts struct {
	lanes   *lanes.Set
	inForce *inforce.Config
	routing *routingCache
	lists   *Lists
	records *recordview.Reader
	survey  func(ctx context.Context, watched bool) (api.Status, *api.Cluster)
	disk    func() replicate.Disk
}

func (p pagePorts) Survey(ctx context.Context, watched bool) (api.Status, *api.Cluster) {
	return p.survey(ctx, watched)
}

func (p pagePorts) Logs() []page.Log {
	lanes := p.lanes.All()
	logs := make([]page.Log, len(lanes))
	for k, local := range lanes {
		if l, _ := local.View(); l != nil {
			logs[k] = pageLog{l, local, p.routing}
		}
	}
	return logs
}

// pageLog is a lane, as the web page sees it.
type pageLog struct {
	*replicate.Lane
	local   *lanes.Lane
	routing *routingCache
}

func (l pageLog) Current() bool {
	if _, lead := l.local.View(); lead != nil {
		return true
	}
	return l.Leader() != "" && l.local.CaughtUp.Load()
}

func (l pageLog) Routes(sink string) func(seq uint64) func(topic string) bool {
	return destinations.RoutesOf(l.Lane, sink, l.routing.current().topics[sink]).At
}

func (p pagePorts) Configured() map[string]page.Sink { return p.routing.current().sinks }

func (p pagePorts) Room() api.Room {
	c, disk := p.inForce.File(), p.disk()
	room := api.Room{
		Log: disk.Log, MaxLog: disk.MaxLog, Free: disk.Free, MinFree: disk.MinFree,
		MaxParked: ParkedLimit(c), MaxBatches: replicate.MaxBatches,
		RetentionSeconds: time.Duration(c.WAL.Retention).Seconds(), ParkedRecords: map[string][]int64{},
	}
	lanes := p.lanes.All()
	for k, local := range lanes {
		if l, _ := local.View(); l != nil {
			room.Parked += l.ParkedBytes()
			room.Batches = max(room.Batches, l.KeptBatches())
			room.Gaps += l.GapsEver() + uint64(len(backfillGaps(local.Number, l)))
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
	local, err := p.lanes.At(lane)
	if err != nil {
		return api.Batch{}, err
	}
	asking, cancel := context.WithTimeout(ctx, p.lanes.AskTimeout())
	defer cancel()
	if b, err := oneBatch.Call(asking, p.lists.router(), lane, seq); err == nil || errors.Is(err, api.ErrNotFound) {
		return b, err
	}
	return p.lists.lane(local).oneBatch(ctx, seq)
}

// oneBatch describes a batch. A finished delivery keeps the error of its last failed attempt.
func (local laneReader) oneBatch(_ context.Context, seq uint64) (api.Batch, error) {
	l, lead, err := local.Opened()
	if err != nil {
		return api.Batch{}, err
	}
	found := l.Batches(seq, 1)
	id := api.ShortBatch(record.BatchID{Lane: local.Number, Seq: seq}.String())
	switch {
	case seq > l.LastSeq():
		return api.Batch{}, forward.Refuse(api.ErrNotFound, "batch %s has not been cut yet", id)
	case len(found) == 0 || found[0].ID.Seq != seq:
		return api.Batch{}, forward.Refuse(api.ErrNotFound, "batch %s is no longer in the log", id)
	}
	b := batchOf(l, lead, found[0], failingSinks(lead))
	if lead == nil {
		return b, nil
	}
	deliveries := deliveriesOf(lead, seq)
	for i := range b.Sinks {
		if d, attempted := deliveries[b.Sinks[i].Name]; attempted {
			b.Sinks[i].Error = d.Error
		}
	}
	return completeBatch(local.Lane, b), nil
}
