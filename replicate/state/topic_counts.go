package state

import "forebay/internal/record"

// TopicCounts counts a kept batch's records by topic. It returns false if only the batch's blocks
// can tell. Snapshots leave the counts out, so nodes may differ in what they know.
func (s *State) TopicCounts(seq uint64) ([]record.TopicCount, bool) {
	b := s.batch(seq)
	switch {
	case b == nil:
		return nil, false
	case b.counts != nil:
		return b.counts, true
	}
	var counts []record.TopicCount
	for _, r := range b.ranges {
		counts = addCount(counts, r.Topic, r.Last-r.First+1)
	}
	if len(counts) == 1 {
		counts[0].Records = b.records
	}
	// A range has more offsets than records where Kafka left holes.
	if !addsUpTo(counts, b.records) {
		return nil, false
	}
	return counts, true
}

// takeCounts returns and clears the counts of the open batch, whose partitions must be sorted. It
// returns nil if a snapshot has brought some of the records.
func (o *openBatch) takeCounts() (counts []record.TopicCount) {
	for _, p := range o.touched {
		counts = addCount(counts, p.topic.name, p.openRecords)
		p.openRecords = 0
	}
	if !addsUpTo(counts, o.records) {
		return nil
	}
	return exactCopy(counts)
}

// addCount adds to a list that is built in the order of its topics.
func addCount(counts []record.TopicCount, topic string, records int64) []record.TopicCount {
	if n := len(counts); n > 0 && counts[n-1].Topic == topic {
		counts[n-1].Records += records
		return counts
	}
	return append(counts, record.TopicCount{Topic: topic, Records: records})
}

func addsUpTo(counts []record.TopicCount, records int64) bool {
	for _, c := range counts {
		records -= c.Records
	}
	return records == 0
}
