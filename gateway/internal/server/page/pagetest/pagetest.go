// Package pagetest simulates a gateway that has been running for a day, so that tests of the web UI
// do not have to wait for a real one to accumulate that history.
package pagetest

import (
	"context"
	"math"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/page"
	"forebay/internal/api"
	"forebay/internal/record"
)

// Interval is the gateway's batch.interval.
const Interval = 5 * time.Second

// Log is a lane that has cut a batch at each interval since Began. Its sink "files" has all but
// the newest Behind batches.
type Log struct {
	Lane   uint32
	Began  time.Time
	Behind uint64
	// First is the oldest kept batch.
	First uint64
	// Waves makes the sizes and delays vary. Without it a batch has 500 records, waits 100 ms and
	// takes 300 ms.
	Waves bool
}

func (l *Log) last() uint64 { return uint64(time.Since(l.Began) / Interval) }

func (l *Log) cutAt(seq uint64) int64 { return l.Began.Add(time.Duration(seq) * Interval).UnixMilli() }

func (l *Log) scale(seq uint64, n float64) int64 {
	if l.Waves {
		n *= 2 + math.Sin(float64(seq)/2000) + math.Sin(float64(seq)/130)/4 + math.Sin(float64(seq))/8
	}
	return int64(n)
}

// Batches implements [page.Log].
func (l *Log) Batches(from uint64, limit int) (list []record.BatchInfo) {
	for seq, last := max(from, l.First, 1), l.last(); seq <= last && len(list) < limit; seq++ {
		list = append(list, record.BatchInfo{ID: record.BatchID{Lane: l.Lane, Seq: seq}, CutAt: l.cutAt(seq), Records: l.scale(seq, 500)})
	}
	return list
}

// BatchesBefore implements [page.Log].
func (l *Log) BatchesBefore(before uint64, limit int) []record.BatchInfo {
	end := min(before, l.last()+1)
	from := max(end-min(end, uint64(limit)), l.First, 1)
	return l.Batches(from, int(end-min(end, from)))
}

// DoneOf implements [page.Log].
func (l *Log) DoneOf(sink string, seq uint64) (record.Done, bool) {
	if sink != "files" || seq+l.Behind > l.last() {
		return record.Done{}, false
	}
	started := l.cutAt(seq) + l.scale(seq, 100)
	return record.Done{Sink: sink, Seq: seq, Attempts: 1, StartedAt: started, DoneAt: started + l.scale(seq, 300)}, true
}

// Sinks implements [page.Log].
func (l *Log) Sinks() []record.SinkState {
	return []record.SinkState{{Name: "files", Cursor: l.last() + 1 - l.Behind, Behind: l.Behind}}
}

// FirstSeq implements [page.Log].
func (l *Log) FirstSeq() uint64 { return max(l.First, 1) }

// Reach implements [page.Log].
func (l *Log) Reach() (since int64, whole bool) { return l.cutAt(l.FirstSeq() - 1), l.First <= 1 }

// Current implements [page.Log].
func (*Log) Current() bool { return true }

// Topics implements [page.Log].
func (*Log) Topics() []string { return []string{"clicks"} }

// TopicCounts implements [page.Log].
func (l *Log) TopicCounts(seq uint64) ([]record.TopicCount, bool) {
	return []record.TopicCount{{Topic: "clicks", Records: l.scale(seq, 500)}}, true
}

// ReadTopicCounts implements [page.Log].
func (l *Log) ReadTopicCounts(_ context.Context, seq uint64) ([]record.TopicCount, error) {
	counts, _ := l.TopicCounts(seq)
	return counts, nil
}

// Routes implements [page.Log].
func (*Log) Routes(string) func(uint64) func(string) bool {
	return func(uint64) func(string) bool { return nil }
}

// Node has one Log for each lane. Set its fields before the page runs.
type Node struct {
	admin.Node // the routes that the page does not use

	Lanes []*Log
	// Partitions is the number of partitions of the topic "clicks". Partition p lags by p.
	Partitions int32
	// Change may change each status before its problems are diagnosed, and Diagnosed afterwards.
	Change, Diagnosed func(*api.Status)
	// Cluster is returned with each status. It is nil for a single node.
	Cluster *api.Cluster
	// LaneTables may return the tables of each lane.
	LaneTables func() []*page.LaneTables
	// Surveys counts the samples.
	Surveys atomic.Int64

	page *page.Page
}

// Survey implements [page.Node].
func (n *Node) Survey(context.Context, bool) (api.Status, *api.Cluster) {
	n.Surveys.Add(1)
	s := api.Status{Gateway: "day", Node: "n1", Version: "0.3.0", Ready: true}
	for _, l := range n.Lanes {
		lane := api.Lane{
			Lane: l.Lane, Leader: "n1", Intake: api.Intake{RecordsPerSecond: float64(l.scale(l.last(), 100))},
			Batches: api.Batches{IntervalSeconds: Interval.Seconds(), Active: int(l.Behind)},
			Sinks:   []api.Sink{{Name: "files", State: "idle", Configured: true, Behind: l.Behind}},
		}
		lane.Partitions = make([]api.Partition, 0, int(n.Partitions)/len(n.Lanes)+1)
		for p := int32(l.Lane); p < n.Partitions; p += int32(len(n.Lanes)) {
			lane.Partitions = append(lane.Partitions, api.Partition{Topic: "clicks", Partition: p, End: int64(p), State: "consuming"})
		}
		s.Lanes = append(s.Lanes, lane)
	}
	if n.Change != nil {
		n.Change(&s)
	}
	s = WithProblems(s)
	if n.Diagnosed != nil {
		n.Diagnosed(&s)
	}
	return s, n.Cluster
}

// WithProblems adds the problems that a single node would report with this status.
func WithProblems(s api.Status) api.Status {
	return admin.FullStatus(context.Background(), fixedStatus{status: s})
}

// fixedStatus is a node that can only tell its status.
type fixedStatus struct {
	admin.Reporter
	status api.Status
}

func (f fixedStatus) Status() api.Status { return f.status }

// Room implements [page.Node].
func (*Node) Room() api.Room {
	return api.Room{Log: 12 << 30, MaxLog: 50 << 30, MaxBatches: 200_000, RetentionSeconds: 24 * 3600}
}

// Logs implements [page.Node].
func (n *Node) Logs() (logs []page.Log) {
	for _, l := range n.Lanes {
		logs = append(logs, l)
	}
	return logs
}

// Batch implements [page.Node].
func (*Node) Batch(context.Context, uint32, uint64) (api.Batch, error) {
	return api.Batch{}, api.ErrNotFound
}

// Configured implements [page.Node].
func (*Node) Configured() map[string]page.Sink {
	return map[string]page.Sink{"files": {Gets: func(string) bool { return true }}}
}

// Tables implements [page.Node].
func (n *Node) Tables(context.Context) []*page.LaneTables {
	if n.LaneTables == nil {
		return nil
	}
	return n.LaneTables()
}

func summaryOf(sink string) api.SinkSummary {
	return api.SinkSummary{Name: sink, Kind: "file", Destination: "/var/lib/forebay-out/files", Topics: []string{}}
}

// Sinks implements [page.Node].
func (*Node) Sinks() api.SinkSummaries {
	return api.SinkSummaries{Sinks: []api.SinkSummary{summaryOf("files")}}
}

// Sink implements [page.Node].
func (*Node) Sink(_ context.Context, name string) (api.SinkSetup, error) {
	return api.SinkSetup{
		SinkSummary: summaryOf(name), Delivery: "exactly-once", Refused: "block",
		Settings: []api.Setting{}, Mapping: []api.Setting{}, Columns: []api.Column{},
	}, nil
}

// Page implements [admin.PageNode].
func (n *Node) Page() admin.WebPage { return n.page }

// Start runs the node's page until stop is called, and returns the real server for it.
func (n *Node) Start(tokens admin.Tokens) (server *http.Server, stop func()) {
	n.page = page.New(n)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.page.Run(ctx) })
	server = admin.New(admin.Options{Node: n, Tokens: func() admin.Tokens { return tokens }, Metrics: prometheus.NewRegistry()})
	return server, func() {
		cancel()
		running.Wait()
	}
}

// Since makes a node whose three lanes have run for some time.
func Since(ran time.Duration) *Node {
	n := &Node{Partitions: 6}
	for k := range uint32(3) {
		n.Lanes = append(n.Lanes, &Log{Lane: k, Began: time.Now().Add(-ran)})
	}
	return n
}
