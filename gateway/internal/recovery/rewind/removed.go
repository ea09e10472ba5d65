package rewind

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/delivery/deletions"
	"forebay/internal/api"
	"forebay/internal/base/hint"
	"forebay/replicate"
	"forebay/sinks"
)

// warnOfOmitted names the records that are not redelivered because their rows are missing on purpose.
func (s *Survey) warnOfOmitted(lane *replicate.Lane, q Request) {
	if rule := s.Planned.Expired; rule.Applies() {
		s.warn(fmt.Sprintf("Records from before %s have expired according to expiresAfter, and will not be redelivered.",
			time.UnixMilli(rule.Before).UTC().Format(time.RFC3339)))
	}
	stored, err := deletions.Read(lane, q.Sink)
	if err != nil {
		return // reading the records fails with the same error
	}
	all := stored.All()
	if len(all) == 0 {
		return
	}
	if slices.ContainsFunc(all, func(d api.Deletion) bool { return d.Records() > 0 }) {
		s.warn("Records whose rows were deleted on purpose will not be redelivered. `forebay deletions list` shows them.")
	}
	if form, _ := lane.Identity(); form.Lane == 0 && q.From != nil && all[len(all)-1].Partial {
		s.warn("The last accepted deletion did not examine all records in Kafka, so the backfill may restore older rows that were deleted on purpose. " +
			"To prevent that, first run " + hint.Command("audit", nil, "--accept-deleted --from-kafka --sink", hint.Word(q.Sink)) + ".")
	}
}

// maxCurrentSpans bounds how many conditions the expired records may add to a DELETE.
const maxCurrentSpans = 1000

// currentOffsets collects the offsets of a range whose records have not expired.
type currentOffsets struct {
	spans []sinks.Span
	// open has the index of each partition's span that the next record would extend.
	open map[partitionName]int
	// expired counts the other records, and breaks the spans that they have ended.
	expired, breaks int64
}

type partitionName struct {
	topic  string
	number int32
}

func (c *currentOffsets) add(rec placed) {
	p := partitionName{rec.Topic, rec.Partition}
	i, isOpen := c.open[p]
	switch {
	case rec.isExpired:
		c.expired++
		if isOpen && !rec.Letter {
			c.breaks++
			delete(c.open, p)
		}
	case c.breaks > maxCurrentSpans:
	case isOpen && !rec.Letter:
		c.spans[i].First, c.spans[i].Last = min(c.spans[i].First, rec.Offset), max(c.spans[i].Last, rec.Offset)
	default:
		p.topic = strings.Clone(p.topic)
		c.spans = append(c.spans, sinks.Span{Topic: p.topic, Partition: p.number, First: rec.Offset, Last: rec.Offset})
		if rec.Letter { // its offset lies before those of its neighbors
			c.breaks++
			return
		}
		if c.open == nil {
			c.open = map[partitionName]int{}
		}
		c.open[p] = len(c.spans) - 1
	}
}

// join adds the records of later batches.
func (c *currentOffsets) join(more *currentOffsets) {
	c.spans = append(c.spans, more.spans...)
	c.expired += more.expired
	c.breaks += more.breaks
}

// sparing narrows a deletion, so that it keeps the rows which are not redelivered because they have expired.
func (d *deletion) sparing(current *currentOffsets) *deletion {
	if current.expired > 0 && current.breaks <= maxCurrentSpans && d.Unsure == "" {
		d.Spans, d.sparesExpired = slices.SortedFunc(slices.Values(current.spans), bySpan), true
	}
	return d
}

// unspared counts the expired records whose rows the DELETE matches if they still exist. found may be nil.
func (d *deletion) unspared(found *forecast) int64 {
	if found == nil || (d.sparesExpired && d.Empties == "") {
		return 0
	}
	return found.current.expired
}

// expiredConcern applies if the DELETE cannot spare the rows of expired records.
func (d *deletion) expiredConcern(found *forecast) concern {
	if d.unspared(found) == 0 || d.Matches == 0 {
		return concern{risk: api.RiskRows}
	}
	return concern{api.RiskRows, fmt.Sprintf("%d records have expired, and no DELETE can spare exactly their rows. "+
		"Any of those rows that still exist would be deleted, and would not be redelivered.", found.current.expired)}
}
