package audit

import (
	"context"
	"fmt"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/receiver"
)

// Backlog follows records from Kafka into one sink's destination, by reading the log's files.
type Backlog struct {
	config Config
	unread []*partitionEnd
	// owed is nil until the log has all records.
	owed []uint64
}

// NewBacklog returns an empty backlog of a sink.
func NewBacklog(file *config.File, sink string) *Backlog {
	return &Backlog{config: Config{File: file, Sink: sink}}
}

// Add adds the records below the end of a partition. topic is the log's name for its topic.
func (b *Backlog) Add(topic string, brokers *receiver.Rereader, extent receiver.Extent) {
	p := partition{Topic: topic, Number: extent.Partition}
	b.unread = append(b.unread, &partitionEnd{partition: p, brokers: brokers, extent: extent, next: -1, owedAt: -1})
}

// Obstacle says what keeps the records from the destination, or returns "" once all are delivered.
func (b *Backlog) Obstacle(ctx context.Context) (string, error) {
	views, err := b.config.openViews()
	if err != nil {
		return "", err
	}
	b.unread = slices.DeleteFunc(b.unread, func(p *partitionEnd) bool { return p.isReached(ctx, views, false) })
	if len(b.unread) > 0 {
		p := b.unread[0]
		return fmt.Sprintf("the gateway has not read %v from offset %d", p.partition, p.next), nil
	}
	if b.owed == nil {
		b.owed = owedBatches(views)
	}
	for k, v := range views {
		switch state, known := v.Sink(b.config.Sink); {
		case !known:
			return "the sink has not started", nil
		case state.Detached:
			return "the sink is detached or backfilling", nil
		case destinations.RewindOf(v, b.config.Sink).Holds():
			return "a rewind of the sink has not finished", nil
		case b.config.firstUndelivered(v, b.config.Sink) <= b.owed[k]:
			return fmt.Sprintf("the sink has not delivered batch %d-%d", k, b.owed[k]), nil
		}
	}
	return "", nil
}
