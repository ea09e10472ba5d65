package adopt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/receiver"
)

// This file tells the operator what an adoption loses or repeats.

// sinkCost sums up the partitions of one sink.
type sinkCost struct {
	whyRepeats string
	repeats    int64 // offsets up to the group's last commits
	expired    []string
	recreated  []string
	skipped    []string
}

func (c *sinkCost) add(p positions.Partition, in receiver.SurveyedPartition, from start) {
	if from.repeats != "" {
		c.whyRepeats = cmp.Or(c.whyRepeats, from.repeats)
		c.repeats += max(0, in.Committed-from.offset)
	}
	if from.offset < in.Oldest {
		c.expired = append(c.expired, fmt.Sprintf("%v %d to %d", p, from.offset, in.Oldest-1))
	}
	if from.skipped > 0 {
		c.skipped = append(c.skipped, fmt.Sprintf("%v %d to %d", p, from.offset-from.skipped, from.offset-1))
	}
	if from.recreated {
		c.recreated = slices.Compact(append(c.recreated, p.Topic))
	}
}

func (p *planner) missing(format string, args ...any) {
	p.Missing = append(p.Missing, fmt.Sprintf(format, args...))
}

func (p *planner) reportCost(d *destination, s *SinkPlan, c *sinkCost) {
	if d.absent {
		p.missing("The destination of sink %s, %s, does not exist. Mount or restore it; otherwise the sink starts with an empty destination. "+
			"After the gateway has started, `forebay sinks backfill %[1]s --from oldest` can fill it with all records that Kafka still has, "+
			"while the other sinks continue.", d.name, d.place)
	}
	if len(c.expired) > 0 {
		p.missing("Sink %s has not received these offsets, and Kafka no longer has them: %s.", d.name, strings.Join(c.expired, ", "))
	}
	if len(c.skipped) > 0 {
		p.missing("Sink %s may be missing these offsets, which are earlier than --from or have expired: %s.", d.name, strings.Join(c.skipped, ", "))
	}
	if len(c.recreated) > 0 {
		p.missing("Sink %s may be missing the last records of these topics, which were deleted and recreated: %s.", d.name, strings.Join(c.recreated, ", "))
	}
	if c.whyRepeats != "" {
		p.reportRepeats(d, s, c)
	}
}

func (p *planner) reportRepeats(d *destination, s *SinkPlan, c *sinkCost) {
	// With --from, the records may come from another cluster, at other offsets.
	if d.deduplicates && s.Basis == BySafeOffsets {
		p.Notes = append(p.Notes, fmt.Sprintf("Sink %s resumes from %s, so about %d offsets will be redelivered. "+
			"Each redelivered record replaces its first copy, provided that the receivers have not been renamed.", d.name, s.Basis, c.repeats))
		return
	}
	p.Repeats = append(p.Repeats, fmt.Sprintf("Sink %s resumes from %s, because %s. It may already have received the %d offsets between that position and the consumer group's last "+
		"commit, and some later ones.",
		d.name, s.Basis, c.whyRepeats, c.repeats))
	if d.unasked != nil {
		p.Notes = append(p.Notes, fmt.Sprintf("Sink %s could not determine whether redelivered records replace their first copies: %s.", d.name, record.Reveal(d.unasked.Error())))
	}
}

// reportRewind reports a rewind that waits for its resume. Only the resume looks for the rows that
// come again.
func (p *planner) reportRewind(d *destination) {
	waits := p.present.rewindWaits(d.name) || p.stored[d.name].rewound
	if !waits || d.absent {
		return
	}
	if len(p.read) > 0 {
		p.Repeats = append(p.Repeats, fmt.Sprintf("Sink %s was rewound but not resumed. The rewound records will be redelivered without checking that their rows were deleted.", d.name))
	}
	if !p.presentIsNewest() && len(p.file.HTTPSources()) > 0 {
		p.missing("Sink %s was rewound but not resumed. If rows were deleted for that rewind, those whose records were received over HTTP will not be restored.", d.name)
	}
}

func (p *planner) reportUndeliveredPosts(d *destination) {
	if first := p.present.undeliveredPosts(d); first != nil {
		p.missing("The existing log contains records received over HTTP that have not been delivered to sink %s, in the batches from %s onward. "+
			"If this is the most recent log, start the gateway and run `forebay drain`. "+
			"Otherwise, `forebay replay` can write those records to a new destination, even after the adoption.", d.name, strings.Join(first, ","))
	}
}

// checkFrom tells the operator which sinks --from does not move. If it moves none, the operator may
// expect it to fill an emptied destination, so checkFrom refuses to give up a log that could do so.
func (p *planner) checkFrom() error {
	if !p.timed {
		return nil
	}
	var unmoved []string
	for _, s := range p.Sinks {
		if len(s.Offsets) == 0 || (s.Basis != ByTime && s.Basis != NewDestination) {
			unmoved = append(unmoved, s.Name)
		}
	}
	if len(unmoved) == 0 {
		return nil
	}
	advice := "An emptied destination keeps its stored positions; to refill it from Kafka, start the gateway and run `forebay sinks backfill NAME --from oldest`"
	if len(p.read) == 0 {
		advice = "The gateway does not consume any Kafka topic"
	}
	if len(unmoved) == len(p.Sinks) && p.presentIsUsable() {
		return fmt.Errorf("--from does not apply to any sink, and the adoption would set aside a log that is still usable; to adopt anyway, omit --from. %s", advice)
	}
	p.Notes = append(p.Notes, fmt.Sprintf("--from does not apply to these sinks: %s. %s.", strings.Join(unmoved, ", "), advice))
	return nil
}

func (p *planner) reportPosts() {
	if len(p.file.HTTPSources()) == 0 {
		return
	}
	p.Notes = append(p.Notes, "Any records that were received over HTTP but not delivered by the old log will not be redelivered. The old log's idempotency keys are discarded.")
	if p.present.damaged {
		p.missing("The existing log is damaged, and may contain records received over HTTP that have not been delivered to any sink. " +
			"Run `forebay wal verify` to see whether it can be repaired.")
	}
}
