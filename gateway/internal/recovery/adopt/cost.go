package adopt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/base/hint"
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
		p.missing("The destination of sink %s, %s, is not there. Mount it or put it back. Otherwise it begins empty. "+
			"After the start, `forebay sinks backfill %[1]s --from oldest` fills it with all that Kafka has, while the other sinks go on.", d.name, d.place)
	}
	if from := p.file.Sinks[d.name].Backfill; from != "" && s.Basis != ByPositions {
		p.Notes = append(p.Notes, fmt.Sprintf("sinks.%s.backfill has no effect in an adoption. If the sink lacks its history, type %s after the start.",
			d.name, hint.Command("sinks backfill", []string{d.name}, "--from", from)))
	}
	if len(c.expired) > 0 {
		p.missing("Sink %s lacks offsets that Kafka no longer has: %s.", d.name, strings.Join(c.expired, ", "))
	}
	if len(c.skipped) > 0 {
		p.missing("Sink %s may lack offsets that lie before --from, or have expired: %s.", d.name, strings.Join(c.skipped, ", "))
	}
	if len(c.recreated) > 0 {
		p.missing("Sink %s may lack the last records of topics that were deleted and made again: %s.", d.name, strings.Join(c.recreated, ", "))
	}
	if c.whyRepeats != "" {
		p.reportRepeats(d, s, c)
	}
}

func (p *planner) reportRepeats(d *destination, s *SinkPlan, c *sinkCost) {
	// With --from, the records may come from another cluster, at other offsets.
	if d.deduplicates && s.Basis == BySafeOffsets {
		p.Notes = append(p.Notes, fmt.Sprintf("Sink %s goes on at %s, and gets about %d offsets again. "+
			"Each record replaces its first copy, if the receivers have kept their names.", d.name, s.Basis, c.repeats))
		return
	}
	p.Repeats = append(p.Repeats, fmt.Sprintf("Sink %s goes on at %s, because %s. It may have the %d offsets from there to the group's last commit, and some after it.",
		d.name, s.Basis, c.whyRepeats, c.repeats))
	if d.unasked != nil {
		p.Notes = append(p.Notes, fmt.Sprintf("Sink %s could not find out whether repeats replace their first copies: %s.", d.name, record.Reveal(d.unasked.Error())))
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
		p.Repeats = append(p.Repeats, fmt.Sprintf("Sink %s is rewound and not resumed. It gets those records again, without a check that their rows were deleted.", d.name))
	}
	if !p.presentIsNewest() && len(p.file.HTTPSources()) > 0 {
		p.missing("Sink %s is rewound and not resumed. Posted records whose rows were deleted for that do not come again.", d.name)
	}
}

func (p *planner) reportUndeliveredPosts(d *destination) {
	if first := p.present.undeliveredPosts(d); first != nil {
		p.missing("The present log has posted records that sink %s lacks, in the batches from %s on. If that log is the newest, start the gateway and type `forebay drain`. "+
			"Otherwise `forebay replay` writes them into a new destination, also after the adoption.", d.name, strings.Join(first, ","))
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
	advice := "An emptied destination keeps its positions: to fill it from Kafka, start the gateway and run `forebay sinks backfill NAME --from oldest`"
	if len(p.read) == 0 {
		advice = "No topic is read from Kafka"
	}
	if len(unmoved) == len(p.Sinks) && p.presentIsUsable() {
		return fmt.Errorf("--from applies to no sink, and the adoption would set aside a log that is still usable; to adopt anyway, leave out --from. %s", advice)
	}
	p.Notes = append(p.Notes, fmt.Sprintf("--from does not apply to these sinks: %s. %s.", strings.Join(unmoved, ", "), advice))
	return nil
}

func (p *planner) reportPosts() {
	if len(p.file.HTTPSources()) == 0 {
		return
	}
	p.Notes = append(p.Notes, "Posted records that the old log had not delivered do not come again. Its idempotency keys are forgotten.")
	if p.present.damaged {
		p.missing("The present log is damaged, and may hold posted records that no sink has. `forebay wal verify` says whether it can be repaired.")
	}
}
