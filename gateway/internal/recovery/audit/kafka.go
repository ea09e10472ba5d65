package audit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/base/hint"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/receiver"
)

// kafkaCheck compares all topics with the log.
type kafkaCheck struct {
	audit      *logPass
	topics     map[string]*topicCheck
	partitions map[partition]*partitionCheck
	streams    []*partitionCheck
	items      *sorter
	digest     readback.Digest
}

type topicCheck struct {
	tally
	id         record.TopicID
	partitions []*partitionCheck
	// onlyLogged counts the records of the log that were not read from Kafka.
	onlyLogged, gaps int64
}

type partitionCheck struct {
	partition
	topic        *topicCheck
	lane, stream uint32
	// spans ascend. They hold the offsets of which the log must have every record that Kafka has.
	spans []readback.Span
	// cutAt is the time of the last batch with a record.
	cutAt   int64
	differs bool
}

func newKafkaCheck(a *logPass) *kafkaCheck {
	k := &kafkaCheck{audit: a, topics: map[string]*topicCheck{}, partitions: map[partition]*partitionCheck{}, items: a.scratch.newSorter(byOffset)}
	if a.live != nil || a.search != nil { // they concern only the deliveries
		return k
	}
	chosen := record.SelectTopics(a.File.Sinks[a.Sink].Selectors())
	for _, v := range a.views {
		for _, at := range v.Positions() {
			if chosen != nil && !chosen(at.Topic) {
				continue
			}
			t := k.topic(at.Topic, at.TopicID)
			p := &partitionCheck{partition: partition{Topic: at.Topic, Number: at.Partition}, topic: t, lane: v.Form.Lane, stream: uint32(len(k.streams))}
			k.partitions[p.partition], k.streams, t.partitions = p, append(k.streams, p), append(t.partitions, p)
		}
	}
	return k
}

func (k *kafkaCheck) topic(name string, id record.TopicID) *topicCheck {
	t := k.topics[name]
	if t == nil {
		t = &topicCheck{tally: tally{Check: &Check{Topic: name}}, id: id}
		k.topics[name] = t
	}
	switch source, _ := k.audit.File.Source(record.ReceiverOf(name)); {
	case id == record.PostedTopicID():
		t.giveUp("the topic's records were received over HTTP, so they are not in Kafka")
		t.Unproved = nil // the log is their only source
	case source.Kafka == nil:
		t.giveUp("the configuration has no Kafka receiver %q", record.ReceiverOf(name))
	case id != t.id:
		t.giveUp("%v", errOtherTopic)
	}
	return t
}

var errOtherTopic = errors.New("the topic has been recreated, or the configured brokers belong to a different cluster")

// record notes a record of the log.
func (k *kafkaCheck) record(b *record.BatchInfo, rec *record.Record) error {
	p, history := k.partitions[partition{Topic: rec.Topic, Number: rec.Partition}], k.audit.history
	if p == nil || !p.topic.pending() {
		return nil
	}
	if history.predates(b, rec.Topic) {
		p.topic.onlyLogged++
		return nil
	}
	p.cutAt = b.CutAt
	p.extend(rec.Offset, history)
	return k.items.Add(item{role: wanted, stream: p.stream, offset: rec.Offset, digest: k.digestOf(rec)})
}

// forget leaves out a batch that could not be read, and all before it.
func (k *kafkaCheck) forget(id record.BatchID) {
	for _, p := range k.streams {
		if p.lane == id.Lane {
			p.spans = nil
		}
	}
}

// extend adds the offsets up to that of the log's next record.
func (p *partitionCheck) extend(offset int64, h *history) {
	p.endBefore(offset)
	if n := len(p.spans); n > 0 {
		if last := &p.spans[n-1]; !h.gapBetween(p.partition, last.Last, offset) {
			last.Last = offset
			return
		}
		p.topic.gaps++
	}
	p.spans = append(p.spans, readback.Span{First: offset, Last: offset})
}

// endBefore drops the offsets from one on, because they are read again.
func (p *partitionCheck) endBefore(offset int64) {
	for n := len(p.spans); n > 0; n-- {
		if last := &p.spans[n-1]; last.First < offset {
			last.Last = min(last.Last, offset-1)
			return
		}
		p.spans = p.spans[:n-1]
	}
}

func (k *kafkaCheck) digestOf(rec *record.Record) uint64 {
	part := func(b []byte) {
		if b == nil {
			k.digest.Number(0, 0)
		} else {
			k.digest.Bytes(1, b)
		}
	}
	k.digest.Number(0, uint64(rec.Timestamp))
	part(rec.Key)
	part(rec.Value)
	for _, h := range rec.Headers {
		k.digest.Bytes(1, h.Key)
		part(h.Value)
	}
	return k.digest.Take()
}

// compare reads Kafka, and returns a check for each topic.
func (k *kafkaCheck) compare(ctx context.Context) ([]*Check, error) {
	if len(k.topics) == 0 {
		return []*Check{}, nil
	}
	for _, source := range k.audit.File.KafkaSources() {
		if err := k.readReceiver(ctx, source.Name, k.audit.Kafka(source)); err != nil {
			return nil, err
		}
	}
	step := k.audit.counter("comparing Kafka's records")
	err := groups(ctx, k.items, func(it item) bool { return k.streams[it.stream].topic.pending() }, func(g *group) {
		step()
		k.streams[g.stream].judge(g)
	})
	checks := []*Check{}
	for _, name := range slices.Sorted(maps.Keys(k.topics)) {
		t := k.topics[name]
		checks = append(checks, t.Check)
		if !t.pending() {
			continue
		}
		t.noteCount("Records that exist only in the log, for example because of Kafka's retention or compaction", t.onlyLogged)
		t.noteCount("Recorded gaps (see `forebay gaps list`)", t.gaps)
		t.countUnproved("recorded gaps", k.gapsOf(t))
		if len(t.Mend) > 0 {
			t.Mend = append(t.Mend, "The later records are then redelivered to every sink of the topic. Add --dry-run to see how many.")
		}
		if t.onlyLogged > 0 {
			t.conclude("Kafka no longer has the records of these batches")
		} else {
			t.conclude("these batches contain no records of the topic")
		}
	}
	return checks, err
}

// gapsOf counts a topic's gaps that were recorded within the audited range.
func (k *kafkaCheck) gapsOf(t *topicCheck) (n int64) {
	for _, p := range t.partitions {
		began := k.audit.began(p.lane)
		for _, gap := range k.audit.history.gaps[p.partition] {
			if gap.at >= began {
				n++
			}
		}
	}
	return n
}

func (k *kafkaCheck) readReceiver(ctx context.Context, name string, cfg receiver.Config) error {
	topics := map[string]*topicCheck{} // by Kafka's name
	for _, p := range k.streams {
		_, topic := record.SplitTopic(p.Topic)
		if len(p.spans) > 0 && record.ReceiverOf(p.Topic) == name {
			topics[topic] = p.topic
		}
	}
	if len(topics) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(topics))
	brokers, unreachable := connect(ctx, cfg, names)
	if unreachable == nil {
		defer brokers.Close()
	}
	for _, topic := range names {
		err := unreachable
		if err == nil {
			err = k.readTopic(ctx, brokers, topic, topics[topic])
		}
		if endsAudit(ctx, err) {
			return err
		} else if err != nil {
			topics[topic].giveUp("cannot read from Kafka: %v", err)
		}
	}
	return nil
}

func (k *kafkaCheck) readTopic(ctx context.Context, brokers *receiver.Rereader, name string, t *topicCheck) error {
	var none record.TopicID
	if id, err := brokers.TopicID(name); err != nil {
		return err
	} else if id != t.id && id != none && t.id != none {
		return errOtherTopic
	}
	step := k.audit.counter("reading the records of topic " + t.Topic)
	for _, p := range t.partitions {
		for _, back := range k.audit.history.backs[p.partition] {
			if back.at >= p.cutAt { // no batch has the new reading yet
				p.endBefore(back.first)
			}
		}
		for _, span := range p.spans {
			err := brokers.Read(ctx, record.Range{Topic: name, Partition: p.Number, First: span.First, Last: span.Last}, func(rec *record.Record) error {
				step()
				return k.items.Add(item{role: found, stream: p.stream, offset: rec.Offset, digest: k.digestOf(rec)})
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// judge accepts a record of Kafka if any reading of its offset has its content.
func (p *partitionCheck) judge(g *group) {
	t := p.topic
	switch {
	case g.count[found] == 0:
		t.onlyLogged++
		return
	case g.matched > 0:
		t.equal()
		return
	case g.count[wanted] == 0:
		t.differs(Lost, p.partition, g.offset)
	default:
		t.differs(Changed, p.partition, g.offset)
	}
	if !p.differs {
		p.differs = true
		t.Mend = append(t.Mend, hint.Command("offsets set", []string{p.Topic}, fmt.Sprintf("--partition %d --to %d", p.Number, g.offset)))
	}
}
