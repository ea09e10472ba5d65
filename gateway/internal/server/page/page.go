// Package page implements a node's web UI: its static files, its history, and the live updates that
// it displays. Package admin serves them.
//
// A single loop samples the node's state every second while at least one viewer is connected, and
// every five seconds otherwise. All viewers share the same sample. The history covers 24 hours in a
// bounded amount of memory, and nothing is written to disk. gateway/DESIGN.md describes the source
// of each timeline.
//
// All methods of [Page] are safe for concurrent use.
package page

import (
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

//go:embed assets
var assets embed.FS

// Node is what the page asks of its process.
type Node interface {
	sinkIndex
	// Survey returns the status of all lanes, and the cluster if there is one. The problems are
	// only needed if watched is true. The caller may change the result.
	Survey(ctx context.Context, watched bool) (api.Status, *api.Cluster)
	// Room compares the node's log with its limits.
	Room() api.Room
	// Logs returns this node's copy of each lane, by number. A closed one is nil.
	Logs() []Log
	// Batch describes one batch, with the attempts that only its lane's leader knows.
	Batch(ctx context.Context, lane uint32, seq uint64) (api.Batch, error)
}

type sinkIndex interface {
	// Configured returns the sinks of the configuration in force, by name. The caller must not
	// change the result.
	Configured() map[string]Sink
	// Sinks summarizes each configured sink, and Sink describes the settings of one. Neither
	// returns secrets.
	Sinks() api.SinkSummaries
	Sink(ctx context.Context, name string) (api.SinkSetup, error)
	// Tables returns an entry for each lane, which is nil unless the lane's leader responds soon.
	Tables(ctx context.Context) []*LaneTables
}

// Sink is what the page needs of a sink's settings.
type Sink struct {
	// Gets tells whether the sink gets a topic of the log.
	Gets func(topic string) bool
	// Gather is gather.time, or 0.
	Gather time.Duration
}

// Log is a copy of one lane.
type Log interface {
	batchIndex
	topicIndex
	deliveryIndex
	// Current is false while the copy catches up, or knows no leader.
	Current() bool
}

// batchIndex lists batches oldest first.
type batchIndex interface {
	Batches(from uint64, limit int) []record.BatchInfo
	BatchesBefore(before uint64, limit int) []record.BatchInfo
	FirstSeq() uint64
	// Reach is the time after which no released batch was cut.
	Reach() (since int64, whole bool)
}

type topicIndex interface {
	Topics() []string
	// TopicCounts answers from memory, or returns false. ReadTopicCounts reads the batch.
	TopicCounts(seq uint64) ([]record.TopicCount, bool)
	ReadTopicCounts(ctx context.Context, seq uint64) ([]record.TopicCount, error)
}

type deliveryIndex interface {
	DoneOf(sink string, seq uint64) (record.Done, bool)
	Sinks() []record.SinkState
	// Routes gives the test for the topics that a sink gets of each batch. A nil test takes all.
	Routes(sink string) func(seq uint64) (gets func(topic string) bool)
}

const (
	// watchedEvery and idleEvery are the times between two samples, with and without a viewer.
	watchedEvery = time.Second
	idleEvery    = 5 * time.Second
	// watchedFor is how long a viewer counts after its last question.
	watchedFor = 3 * time.Second
	// freshFor is the age up to which a sample is given to a new viewer.
	freshFor = 1500 * time.Millisecond
)

var errStopped = fmt.Errorf("%w: the node is stopping", api.ErrNotLeader)

// Page implements [admin.WebPage].
type Page struct {
	node    Node
	history *history
	traffic *traffic
	wake    chan struct{} // tells the loop that a viewer has come
	stopped chan struct{}

	mu      sync.Mutex
	asked   time.Time     // when a viewer last asked
	latest  *sample       // nil while nobody watches
	changed chan struct{} // closed and replaced with each sample
}

// sample is what viewers see of one moment. It never changes.
type sample struct {
	number uint64
	at     time.Time
	update []byte
	// partitions sorts the partitions at its first call, worst first.
	partitions func() []api.PartitionRow
	// topics does the same for the topics.
	topics func() []api.TopicRow
	// tables asks the lanes' leaders at its first call.
	tables func() tableList
}

// New makes a page. It shows nothing before [Page.Run] runs.
func New(node Node) *Page {
	h := newHistory()
	return &Page{
		node: node, history: h, traffic: newTraffic(h),
		wake: make(chan struct{}, 1), stopped: make(chan struct{}), changed: make(chan struct{}),
	}
}

// Run takes samples until ctx ends. Viewers are let go at once then, even if a sample hangs.
// Call it once.
func (p *Page) Run(ctx context.Context) {
	context.AfterFunc(ctx, func() { close(p.stopped) })
	timer := time.NewTimer(idleEvery)
	defer timer.Stop()
	for number := uint64(1); ; number++ {
		var wake chan struct{}
		if !p.publishing() {
			wake = p.wake
		}
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-wake:
		}
		began, every := time.Now(), idleEvery
		if p.take(ctx, number) {
			every = watchedEvery
		}
		// A slow sample is followed by a rest, so that the loop never takes a whole core.
		timer.Reset(max(every-time.Since(began), watchedEvery/4))
	}
}

func (p *Page) publishing() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.latest != nil
}

// take takes one sample, and reports whether somebody watches.
func (p *Page) take(ctx context.Context, number uint64) (watched bool) {
	p.mu.Lock()
	watched = time.Since(p.asked) < watchedFor
	p.mu.Unlock()
	status, cluster := p.node.Survey(ctx, watched)
	now := time.Now()
	p.history.observe(now, status)
	logs, sinks := p.node.Logs(), p.node.Configured()
	p.history.follow(ctx, now, logs)
	p.traffic.follow(ctx, now, logs, sinks)
	var s *sample
	if watched {
		s = p.newSample(api.Update{At: now.UTC(), Status: status, Cluster: cluster}, sinks)
		s.number = number
		s.tables = sync.OnceValue(func() tableList { return listTables(p.node.Tables(ctx)) })
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.latest = s
	close(p.changed)
	p.changed = make(chan struct{})
	return watched
}

// newSample completes and encodes an update that has only its time, status and cluster.
func (p *Page) newSample(u api.Update, sinks map[string]Sink) *sample {
	u.ProblemGroups = u.Status.ProblemGroups()
	rows, counted := takePartitions(&u.Status), p.traffic.latest.Load()
	topics, total := sumTopics(rows)
	u.Topics, u.Total = topics[:min(len(topics), maxTopics)], total
	u.SinkRates, u.SinkTraffic = p.history.sinkRates(u.At), map[string]api.Traffic{}
	for name, s := range counted.sinks {
		u.SinkTraffic[name] = s.Traffic
	}
	u.SinkReceived = counted.received
	u.Room, u.Reach = p.node.Room(), api.ReachOf(u.Status.Lanes)
	s := &sample{
		at:         time.Now(),
		partitions: sync.OnceValue(func() []api.PartitionRow { return worstFirst(rows) }),
		topics:     sync.OnceValue(func() []api.TopicRow { return listTopics(u.At, topics, counted.topics, sinks) }),
	}
	var err error
	if s.update, err = json.Marshal(u); err != nil {
		s.update, _ = json.Marshal(api.Problem{Error: "encoding the status: " + err.Error()})
	}
	return s
}

// await waits for a fresh sample with a number above after.
func (p *Page) await(ctx context.Context, after uint64) (*sample, error) {
	for {
		p.mu.Lock()
		p.asked = time.Now()
		s, changed := p.latest, p.changed
		p.mu.Unlock()
		if s != nil && s.number > after && time.Since(s.at) < freshFor {
			return s, nil
		}
		if s == nil {
			select {
			case p.wake <- struct{}{}:
			default:
			}
		}
		select {
		case <-changed:
		case <-p.stopped:
			return nil, errStopped
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: the disk or another node is responding slowly", api.ErrNotLeader)
		}
	}
}

// Next implements [admin.WebPage].
func (p *Page) Next(ctx context.Context, after uint64) (uint64, []byte, error) {
	s, err := p.await(ctx, after)
	if err != nil {
		return 0, nil, err
	}
	return s.number, s.update, nil
}

// Stopped implements [admin.WebPage].
func (p *Page) Stopped() <-chan struct{} { return p.stopped }

// Files implements [admin.WebPage].
func (*Page) Files() fs.FS {
	files, _ := fs.Sub(assets, "assets") // fails only for a malformed name
	return files
}

// History implements [admin.WebPage].
func (p *Page) History(span time.Duration, sink string) api.History {
	return p.history.read(time.Now(), span, sink)
}

// Batch implements [admin.WebPage].
func (p *Page) Batch(ctx context.Context, lane uint32, seq uint64) (api.Batch, error) {
	return p.node.Batch(ctx, lane, seq)
}

// Sinks implements [admin.WebPage].
func (p *Page) Sinks() api.SinkSummaries { return p.node.Sinks() }

// Sink implements [admin.WebPage].
func (p *Page) Sink(ctx context.Context, name string) (api.SinkSetup, error) {
	return p.node.Sink(ctx, name)
}

// SinkTraffic describes each sink's own records as of the last sample. The caller must not change
// the result.
func (p *Page) SinkTraffic() map[string]SinkTraffic { return p.traffic.latest.Load().sinks }
