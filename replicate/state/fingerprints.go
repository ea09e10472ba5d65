package state

import (
	"maps"
	"slices"

	"forebay/internal/record"
)

// Fingerprint returns that of the last record that was read of a partition. Only holes lie between
// that record and the position. It is the zero value if the state knows no such record.
func (s *State) Fingerprint(topic string, partition int32) record.Fingerprint {
	if p := s.partition(topic, partition); p != nil {
		return p.last
	}
	return record.Fingerprint{}
}

func (s *State) hasFingerprints() bool {
	for _, t := range s.topics {
		for _, p := range t.partitions {
			if p.last.Known() {
				return true
			}
		}
	}
	return false
}

// codeFingerprints codes the fields that version 6 of a snapshot adds.
func (s *State) codeFingerprints(c *coder) {
	if c.err != nil {
		return // the topics may be half read
	}
	for _, name := range s.Topics() {
		partitions := s.topics[name].partitions
		for _, n := range slices.Sorted(maps.Keys(partitions)) {
			p := partitions[n]
			c.u64(&p.last.Hash)
			if !p.last.Known() {
				continue
			}
			c.i64(&p.last.Offset)
			if p.last.Offset < 0 || p.last.Offset >= p.next {
				c.fail("inconsistent snapshot: offset of a fingerprint")
			}
		}
	}
}
