package audit

import (
	"cmp"
	"context"
	"fmt"

	"forebay/internal/record"
)

// kafkaPass reads Kafka once, for all sinks. The log only says which offsets each sink should have.
type kafkaPass struct {
	*audit
	topics  *kafkaTopics
	sources []*kafkaSource
}

func newKafkaPass(ctx context.Context, a *audit) *kafkaPass {
	p := &kafkaPass{audit: a, topics: newKafkaTopics(a)}
	for _, name := range a.sinkNames() {
		p.sources = append(p.sources, newKafkaSource(ctx, p.topics, name))
	}
	return p
}

func (p *kafkaPass) close() { p.topics.close() }

func (p *kafkaPass) read(ctx context.Context, report *Report) error {
	for _, from := range p.topics.partitions() {
		read, err := p.readPartition(ctx, from)
		if err != nil {
			return err
		}
		if read.First <= read.Last {
			report.Offsets = append(report.Offsets, read)
		}
		if report.NotCompared != BeforeSince {
			report.NotCompared = cmp.Or(from.past(), report.NotCompared)
		}
	}
	return nil
}

// readPartition gives each sink its share of a partition, and returns the offsets that are compared.
func (p *kafkaPass) readPartition(ctx context.Context, from *partitionReader) (record.Range, error) {
	var sources []*kafkaSource
	var shares []*share
	var end int64
	for _, s := range p.sources {
		if sh := s.byPartition[from.partition]; sh != nil && s.pending() {
			sources = append(sources, s)
			shares = append(shares, sh)
			end = max(end, sh.end)
		}
	}
	step := p.counter("reading the records of " + from.String())
	err := from.read(ctx, end, func(rec *record.Record) error {
		step()
		for i, s := range sources {
			if err := s.give(ctx, shares[i], rec); err != nil {
				return err
			}
		}
		return nil
	})
	if endsAudit(ctx, err) {
		return record.Range{}, err
	}
	if err != nil {
		end = 0
		for _, s := range sources {
			s.abandon(fmt.Errorf("cannot read from Kafka: %w", err))
		}
	}
	return record.Range{Topic: from.Topic, Partition: from.Number, First: from.first, Last: end - 1}, nil
}
