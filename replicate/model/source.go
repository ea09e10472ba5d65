package model

import (
	"slices"

	"forebay/internal/record"
)

// source is Kafka. Its records expire, its offsets have holes, and its topics are recreated.
type source struct {
	w          *World
	topics     []*topic
	partitions []*partition
	records    []rec // by serial
}

type topic struct {
	name string
	id   record.TopicID
}

type partition struct {
	at     int
	topic  *topic
	number int32
	id     record.TopicID
	// records are the serials of this incarnation, oldest first, including expired ones.
	records []int32
	// begins are the leader epochs of the current history. epoch is the newest.
	begins     []record.Epoch
	epoch      int32
	start, end int64
	acked      int64
}

// rec is a record that was produced.
type rec struct {
	partition *partition
	id        record.TopicID
	offset    int64
	// place is the record's position in its incarnation. before is the serial of the previous
	// record, or -1.
	place  int
	before int32
	epoch  int32
	// acked says that the record's offset was committed to Kafka.
	acked bool
}

func newSource(w *World) *source {
	s := &source{w: w}
	for i, name := range []string{"clicks", "views"} {
		t := &topic{name: name, id: record.TopicID{byte(i + 1), 1}}
		s.topics = append(s.topics, t)
		for number := range int32(2 - i) {
			s.partitions = append(s.partitions,
				&partition{at: len(s.partitions), topic: t, number: number, id: t.id, begins: make([]record.Epoch, 1)})
		}
	}
	return s
}

// step performs one action of Kafka or a producer.
func (s *source) step() {
	p := s.partitions[s.w.rng.IntN(len(s.partitions))]
	switch s.w.rng.IntN(40) {
	case 0: // retention deletes records
		limit := min(p.acked, p.end)
		if s.w.chance(3) {
			limit = p.end // also records that were not read yet
		}
		if limit > p.start {
			p.start += 1 + s.w.rng.Int64N(limit-p.start)
			s.w.note("%s/%d begins at %d", p.topic.name, p.number, p.start)
		}
	case 1:
		if s.w.chance(4) {
			s.recreate(p.topic)
		}
	case 2, 3, 4: // a transaction's marker
		p.end++
	case 5, 6, 7:
		p.electLeader(s.w)
	default:
		for range 1 + s.w.rng.IntN(4) {
			r := rec{partition: p, id: p.id, offset: p.end, place: len(p.records), before: -1, epoch: p.epoch}
			if r.place > 0 {
				r.before = p.records[r.place-1]
			}
			s.records = append(s.records, r)
			p.records = append(p.records, int32(len(s.records)-1))
			p.end++
		}
	}
}

// recreate deletes a topic and creates it again.
func (s *source) recreate(t *topic) {
	t.id[1]++
	for _, p := range s.partitions {
		if p.topic == t {
			p.id, p.records, p.start, p.end, p.acked = t.id, nil, 0, 0, 0
			p.epoch, p.begins = 0, make([]record.Epoch, 1)
		}
	}
	s.w.note("%s is made again", t.name)
}

func (s *source) partition(topic string, number int32) *partition {
	return s.partitions[slices.IndexFunc(s.partitions,
		func(p *partition) bool { return p.topic.name == topic && p.number == number })]
}

// from returns the records from an offset on. most limits their number.
func (p *partition) from(records []rec, offset int64, most int) []int32 {
	lo, hi := 0, len(p.records)
	for lo < hi {
		if mid := (lo + hi) / 2; records[p.records[mid]].offset < offset {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return p.records[lo:min(len(p.records), lo+most)]
}
