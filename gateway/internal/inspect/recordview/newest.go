package recordview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/inspect/recordview/decoding"
	"forebay/internal/api"
	"forebay/internal/record"
)

const (
	// newestRecords is how many records of a topic are shown.
	newestRecords = 10
	// newestTime bounds the search in all lanes together.
	newestTime = 3 * time.Second
)

// Newest returns the last records of a topic that the log has taken in, by falling timestamp. The
// topic may lack its receiver, if only one has it.
func (r *Reader) Newest(ctx context.Context, topic string, decode bool) (api.TopicRecords, error) {
	answer := api.TopicRecords{Records: []api.SeenRecord{}}
	logs, err := r.node.Logs()
	if err != nil {
		return answer, err
	}
	if topic, err = loggedTopic(logs, topic); err != nil {
		return answer, err
	}
	known := false
	var found []candidate
	for k, log := range logs {
		if !slices.Contains(log.Topics(), topic) {
			continue
		}
		known = true
		limited, cancel := context.WithTimeout(ctx, newestTime/time.Duration(len(logs)))
		s := topicSearch{lane: newLane(limited, uint32(k), log), topic: topic}
		err := s.backwards()
		cancel()
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			answer.Warnings = append(answer.Warnings, fmt.Sprintf("the search timed out at batch %s, before it had read all older batches", short(s.id(s.seq))))
		case err != nil:
			return answer, s.failure(err)
		}
		found = newestOf(append(found, s.found...))
		answer.Warnings = append(answer.Warnings, s.warnings()...)
	}
	if !known {
		return answer, forward.Refuse(api.ErrNotFound, "the log does not contain topic %q yet", topic)
	}
	// A slow registry must not use up the time for the search, so the records are decoded afterwards.
	v := r.viewer(decode)
	for _, c := range found {
		seen := v.see(ctx, &c.Record, c.batch, glimpseBytes)
		seen.Bytes = c.size
		answer.Records = append(answer.Records, seen)
	}
	return answer, nil
}

// candidate is a copy of a record that may be among the newest. It is truncated only where it is too
// large to be decoded anyway.
type candidate struct {
	record.Record
	batch record.BatchID
	size  int64
}

// candidateBytes leaves more than decoding.MaxBytes each to a truncated key and a truncated value.
const candidateBytes = 3 * decoding.MaxBytes

func newestOf(records []candidate) []candidate {
	slices.SortStableFunc(records, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(b.Timestamp, a.Timestamp), cmp.Compare(b.Offset, a.Offset), cmp.Compare(a.Partition, b.Partition))
	})
	return records[:min(len(records), newestRecords)]
}

// topicSearch finds the last records of a topic in one lane.
type topicSearch struct {
	*lane
	topic string
	seq   uint64 // the batch that is being read
	found []candidate
}

// backwards reads from the open batch on, until it has enough records.
func (s *topicSearch) backwards() error {
	s.seq = s.LastSeq() + 1
	if err := s.inBatch(); err != nil {
		return err
	}
	for page := s.BatchesBefore(s.seq, batchesAtOnce); len(page) > 0; page = s.BatchesBefore(s.seq, batchesAtOnce) {
		for _, info := range slices.Backward(page) {
			if len(s.found) >= newestRecords {
				return nil
			}
			s.seq = info.ID.Seq
			if !mayHave(info, func(topic string) bool { return topic == s.topic }) {
				continue
			}
			if err := s.inBatch(); err != nil {
				return err
			}
		}
	}
	return nil
}

// inBatch reads the blocks of a batch from the last one. A batch that is released meanwhile is no
// error.
func (s *topicSearch) inBatch() error {
	layout, _, there := s.layoutOf(s.seq)
	for index := layout.LastIndex; there && index >= layout.FirstIndex && len(s.found) < newestRecords; index-- {
		b, err := s.blockAt(index, layout.Skip)
		if err == nil && b.entry != nil && b.Part >= b.Parts-1 {
			err = s.inBlock(b)
		}
		if err != nil && s.seq >= s.FirstSeq() {
			return err
		}
	}
	return nil
}

// inBlock copies only the last records of each partition.
func (s *topicSearch) inBlock(b block) error {
	left := map[int32]int64{}
	for _, span := range b.Spans {
		if span.Topic == s.topic {
			left[span.Partition] = span.Records
		}
	}
	if len(left) == 0 {
		return nil
	}
	return s.records(b, func(topic string) bool { return topic == s.topic }, func(rec *record.Record) error {
		left[rec.Partition]--
		if left[rec.Partition] < newestRecords {
			part, _ := clip(rec, candidateBytes)
			s.found = newestOf(append(s.found, candidate{part, s.id(s.seq), rec.Size()}))
		}
		return nil
	})
}
