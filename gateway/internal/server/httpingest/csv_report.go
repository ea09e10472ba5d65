package httpingest

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/receiver/httpin"
)

// CSVLane is the lane whose log holds the history of posted CSV for the whole gateway.
const CSVLane = 0

const (
	// csvReportPause is the least time between two reports of a node, and csvReportTimeout bounds one.
	csvReportPause, csvReportTimeout = time.Second, 5 * time.Second
	// maxPendingCSV bounds the sightings of one topic that wait for a report.
	maxPendingCSV = 8
)

// CSVWarnings lists the warnings about posted CSV, as of this node's copy of the log.
func (s *Service) CSVWarnings() []api.CSVWarning {
	return parseCSVHistory(s.csvHistory()).warnings(s.cfg.Current(), time.Now())
}

// StoreCSV adds sightings to the history. log is this node's term as the leader of [CSVLane].
func (s *Service) StoreCSV(ctx context.Context, log httpin.ValueLog, seen []CSVSighting) error {
	s.storingCSV.Lock()
	defer s.storingCSV.Unlock()
	stored, _ := log.Value(csvKey)
	if next := nextCSVHistory(stored, s.cfg.Current(), seen); next != stored {
		return log.Set(ctx, csvKey, next)
	}
	return nil
}

// csvHistory returns the text in this node's copy of the log, or "" while that is closed.
func (s *Service) csvHistory() string {
	lane := s.cfg.Copies.Copy(CSVLane)
	if lane == nil {
		return ""
	}
	text, _ := lane.Value(csvKey)
	return text
}

// csvReporter passes this node's sightings to the leader in the background, so that no request waits
// or fails because of a warning.
type csvReporter struct {
	history func() string
	current func() *config.File
	report  func(context.Context, []CSVSighting) error
	wake    chan struct{}

	mu sync.Mutex
	// pending holds the sightings of each topic, oldest first, by the topic's name in the log.
	pending map[string][]CSVSighting
}

func newCSVReporter(history func() string, current func() *config.File, report func(context.Context, []CSVSighting) error) *csvReporter {
	return &csvReporter{history: history, current: current, report: report, wake: make(chan struct{}, 1), pending: map[string][]CSVSighting{}}
}

func (r *csvReporter) saw(receiver string, body httpin.CSVBody) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue(CSVSighting{
		Receiver: receiver, Topic: body.Topic, At: time.Now().UTC().Truncate(time.Second), Partition: body.Partition, Offset: body.Offset,
		Header: body.Header, Layout: body.Layout, Names: body.Names, AmbiguousColumn: record.Shorten(body.AmbiguousColumn, maxShownColumn),
	})
}

// queue skips a sighting that repeats one that waits. The caller holds r.mu.
func (r *csvReporter) queue(s CSVSighting) {
	topic := record.LogTopic(record.PrefixOf(s.Receiver), s.Topic)
	repeats := func(other CSVSighting) bool {
		return other.Layout == s.Layout && other.AmbiguousColumn == s.AmbiguousColumn
	}
	if waiting := r.pending[topic]; len(waiting) < maxPendingCSV && !slices.ContainsFunc(waiting, repeats) {
		r.pending[topic] = append(waiting, s)
	}
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// start reports sightings until stop is called.
func (r *csvReporter) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-r.wake:
				r.reportPending(ctx)
				_ = retry.Sleep(ctx, csvReportPause)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// reportPending calls the leader only if the sightings would change the history. After a failure,
// such as an election or a leader that runs 0.5, they wait for the next attempt.
func (r *csvReporter) reportPending(ctx context.Context) {
	r.mu.Lock()
	seen := r.takePending()
	r.mu.Unlock()
	if stored := r.history(); nextCSVHistory(stored, r.current(), seen) == stored {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, csvReportTimeout)
	defer cancel()
	if r.report(ctx, seen) == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range slices.Concat(seen, r.takePending()) {
		r.queue(s)
	}
}

// takePending empties the queue. The caller holds r.mu.
func (r *csvReporter) takePending() []CSVSighting {
	seen := slices.Concat(slices.Collect(maps.Values(r.pending))...)
	clear(r.pending)
	return seen
}
