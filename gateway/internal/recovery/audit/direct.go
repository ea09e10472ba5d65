package audit

import (
	"cmp"
	"context"
	"errors"

	"forebay/internal/record"
)

// directPass reads Kafka once, for all sinks.
type directPass struct {
	*audit
	sources *sources
	sinks   []*directCheck
}

// runDirect compares Kafka with the destinations. The log only says what each sink should have.
func runDirect(ctx context.Context, a *audit) (*Report, error) {
	p := &directPass{audit: a, sources: newSources(a)}
	defer p.close()
	for _, name := range a.sinkNames() {
		p.sinks = append(p.sinks, newDirectCheck(ctx, p.sources, name))
	}
	report := &Report{FromKafka: true, Lanes: []Batches{}, Checks: []*Check{}}
	for _, from := range p.sources.partitions() {
		read, err := p.read(ctx, from)
		if err != nil {
			return nil, err
		}
		if read.First <= read.Last {
			report.Offsets = append(report.Offsets, read)
		}
		if report.NotCompared != BeforeSince {
			report.NotCompared = cmp.Or(from.past(), report.NotCompared)
		}
	}
	for _, s := range p.sinks {
		if err := s.failed(ctx, s.compare(ctx)); err != nil {
			return nil, err
		}
		report.Checks = append(report.Checks, s.Check)
	}
	var err error
	if report.Differs() {
		err = a.dropOutdated(report)
	}
	report.conclude(a.SinceStated)
	return report, errors.Join(err, context.Cause(ctx))
}

func (p *directPass) close() {
	p.sources.close()
	for _, s := range p.sinks {
		s.close()
	}
}

// read gives each sink its share of a partition, and returns the offsets that are compared.
func (p *directPass) read(ctx context.Context, from *source) (record.Range, error) {
	var shares []*share
	var end int64
	for _, s := range p.sinks {
		if sh := s.byPartition[from.partition]; sh != nil && s.pending() {
			shares = append(shares, sh)
			end = max(end, sh.end)
		}
	}
	step := p.counter("reading the records of " + from.String())
	err := from.read(ctx, end, func(rec *record.Record) error {
		step()
		for _, sh := range shares {
			if err := sh.of.take(ctx, sh, rec); err != nil {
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
		for _, sh := range shares {
			sh.of.giveUp("Kafka cannot be read: %v", err)
		}
	}
	return record.Range{Topic: from.Topic, Partition: from.Number, First: from.first, Last: end - 1}, nil
}
