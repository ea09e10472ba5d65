// Package catchup establishes, by reading only, that the changes which a source database had at some
// moment have passed Debezium, Kafka and the gateway, and have reached the copy. ../DESIGN.md explains
// the evidence. One goroutine uses a [Pipeline] and its windows.
package catchup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/recovery/audit"
	"forebay/gateway/internal/recovery/audit/sourceaudit/changefeed"
	"forebay/gateway/internal/recovery/audit/sourceaudit/dbengine"
	"forebay/internal/record"
	"forebay/sinks"
)

const (
	// flushTime is how long the source may take to write an asynchronous commit to its log.
	flushTime = time.Second
	// transitTime is how long a change that Debezium has read may take to appear in Kafka.
	transitTime = 5 * time.Second
)

// Pipeline is the path from a source database to the copy that one sink writes.
type Pipeline struct {
	File   *config.File
	Sink   string
	Feed   *changefeed.Feed
	Source *dbengine.DB
	// Slot and Tables are as in [dbengine.StreamQuery].
	Slot   string
	Tables []dbengine.Name

	tails map[changefeed.PartitionID]*tail
}

// tail summarizes the last events of a partition.
type tail struct {
	end int64
	// movedAt is when the end was first seen.
	movedAt time.Time
	// changedAt has the source's time of the newest change from each connector. A snapshot does not count.
	changedAt map[string]int64
	position  dbengine.BinlogPosition
}

// refresh reads the tails that have moved.
func (p *Pipeline) refresh(ctx context.Context) ([]changefeed.Partition, error) {
	partitions, err := p.Feed.Partitions(ctx)
	if p.tails == nil {
		p.tails = map[changefeed.PartitionID]*tail{}
	}
	for i := 0; i < len(partitions) && err == nil; i++ {
		partition := &partitions[i]
		if known := p.tails[partition.PartitionID]; known != nil && known.end == partition.Extent.End {
			continue
		}
		t := &tail{end: partition.Extent.End, movedAt: time.Now(), changedAt: map[string]int64{}}
		if err = p.Feed.Tail(ctx, partition, t.note); err == nil {
			p.tails[partition.PartitionID] = t
		}
	}
	return partitions, err
}

func (t *tail) note(_ *record.Record, e *changefeed.Event) {
	isChange := e.Op != sinks.OpRead
	if isChange {
		t.changedAt[e.Connector] = max(t.changedAt[e.Connector], e.Time)
	}
	if at := (dbengine.BinlogPosition{File: e.File, Offset: e.Offset, InTransaction: isChange}); e.File != "" && at.After(t.position) {
		t.position = at
	}
}

// Window is one attempt to catch up.
type Window struct {
	pipeline *Pipeline
	// connectors has the connector of each topic that matters.
	connectors map[string]string
	// starts has the ends of the partitions when the window was opened.
	starts map[changefeed.PartitionID]int64

	firstPoll time.Time
	mark      *dbengine.Mark
	// readSince is since when Debezium is known to have read all changes up to the mark, or zero.
	readSince time.Time
	// backlog is nil until those changes are in Kafka.
	backlog *audit.Backlog
}

// Open starts a window for some topics, each of which is given with its connector. The window covers
// what the caller reads from the source between this call and the first call of [Window.Obstacle].
func (p *Pipeline) Open(ctx context.Context, connectors map[string]string) (*Window, error) {
	partitions, err := p.Feed.Partitions(ctx)
	w := &Window{pipeline: p, connectors: connectors, starts: map[changefeed.PartitionID]int64{}}
	for _, partition := range partitions {
		w.starts[partition.PartitionID] = partition.Extent.End
	}
	return w, err
}

// Obstacle says what the window is waiting for, or returns "" once the copy has caught up. It does not
// wait, so the caller must poll.
func (w *Window) Obstacle(ctx context.Context) (string, error) {
	if w.firstPoll.IsZero() {
		w.firstPoll = time.Now()
	}
	if time.Since(w.firstPoll) < flushTime {
		return "the source may not have logged its latest changes", nil
	}
	if w.mark == nil {
		mark, err := w.pipeline.Source.Mark(ctx, w.pipeline.Source)
		if err != nil {
			return "", err
		}
		w.mark = &mark
	}
	if w.backlog == nil {
		if obstacle, err := w.awaitKafka(ctx); obstacle != "" || err != nil {
			return obstacle, err
		}
	}
	return w.backlog.Obstacle(ctx)
}

// awaitKafka creates the backlog once Kafka has all changes up to the mark.
func (w *Window) awaitKafka(ctx context.Context) (obstacle string, _ error) {
	p := w.pipeline
	partitions, err := p.refresh(ctx)
	if err != nil {
		return "", err
	}
	if obstacle, err := w.debeziumObstacle(ctx); obstacle != "" || err != nil {
		w.readSince = time.Time{}
		return obstacle, err
	}
	if w.readSince.IsZero() {
		w.readSince = time.Now()
	}
	// Partitions are not ordered among each other. Each needs a later event of its own, or a silence.
	backlog, unproved := audit.NewBacklog(p.File, p.Sink), false
	seen := map[string]bool{}
	for _, partition := range partitions {
		connector, matters := w.connectors[partition.Topic]
		if !matters {
			continue
		}
		seen[partition.Topic] = true
		backlog.Add(partition.Topic, partition.Brokers, partition.Extent)
		if t := p.tails[partition.PartitionID]; t.changedAt[connector] <= w.mark.Time {
			unproved = true
			if time.Since(t.movedAt) < transitTime {
				return fmt.Sprintf("Debezium is still sending older changes or a snapshot to topic %s", partition.Topic), nil
			}
		}
	}
	mayBeInTransit := unproved || len(seen) < len(w.connectors)
	if mayBeInTransit && time.Since(w.readSince) < transitTime {
		return "Debezium may not have sent its latest changes to Kafka", nil
	}
	w.backlog = backlog
	return "", nil
}

// debeziumObstacle returns "" if Debezium has read all changes up to the mark. A later event shows that
// for a busy source. For an idle source, only the source itself can tell.
func (w *Window) debeziumObstacle(ctx context.Context) (string, error) {
	p := w.pipeline
	query := dbengine.StreamQuery{Mark: *w.mark, Slot: p.Slot, Tables: p.Tables, OnlyAttached: true}
	hasPassed := map[string]bool{}
	for _, t := range p.tails {
		for connector, at := range t.changedAt {
			hasPassed[connector] = hasPassed[connector] || at > w.mark.Time
		}
		if t.position.After(query.Newest) {
			query.Newest = t.position
		}
	}
	for _, connector := range w.connectors {
		query.OnlyAttached = query.OnlyAttached && hasPassed[connector]
	}
	stream, err := p.Source.Stream(ctx, p.Source, &query)
	if query.OnlyAttached && stream.IsAttached {
		return "", err
	}
	return stream.Obstacle, err
}

// Events passes on the events that some topics have received since the window was opened.
func (w *Window) Events(ctx context.Context, topics []string, each func(*changefeed.Event)) error {
	feed := w.pipeline.Feed
	partitions, err := feed.Partitions(ctx)
	for i := 0; i < len(partitions) && err == nil; i++ {
		if p := &partitions[i]; slices.Contains(topics, p.Topic) {
			err = feed.Read(ctx, p, w.starts[p.PartitionID], func(_ *record.Record, e *changefeed.Event) { each(e) })
		}
	}
	return err
}
