package adopt

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/positions"
	"forebay/internal/record"
	"forebay/receiver"
	"forebay/sinks"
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
		p.missing("The destination of sink %s, %s, is not there. Mount it or put it back. Otherwise it begins empty, and --from oldest fills it with all that Kafka has.",
			d.name, d.place)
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
		p.Repeats = append(p.Repeats, fmt.Sprintf("Sink %s goes on at %s, because %s. It may have the %d offsets from there to the group's last commit, and some after it.",
			d.name, s.Basis, c.whyRepeats, c.repeats))
	}
}

// reportOnlyInLog reports the records below a sink's positions that only the old log has held.
func (p *planner) reportOnlyInLog(d *destination) {
	for _, mark := range d.marks {
		for _, pending := range p.stored[d.name].byLane[mark.Lane].Pending {
			switch {
			case pending.To != "" && !p.hasArrived(pending, mark.Lane):
				p.missing("Sink %s may lack %d records that sink %s had refused: %s.", pending.To, pending.Records, d.name, namesOf(pending))
			case pending.To == "" && !p.discarded(d, mark):
				p.missing("Sink %s had %d parked records at its last delivery: %s.", d.name, pending.Records, namesOf(pending))
			}
		}
	}
	policy := p.file.Sinks[d.name].Refused
	if _, sends := record.DeadLetterSink(policy); p.stored[d.name].lanes == 0 && (sends || policy == "park") {
		p.Notes = append(p.Notes, fmt.Sprintf("Sink %s has no positions, so it is not known whether the old log held records that it had refused.", d.name))
	}
	if first := p.present.undeliveredPosts(d); first != nil {
		p.missing("The present log has posted records that sink %s lacks, in the batches from %s on. If that log is the newest, start the gateway and type `forebay drain`. "+
			"Otherwise `forebay replay` writes them into a new destination, also after the adoption.", d.name, strings.Join(first, ","))
	}
}

// hasArrived tells whether the recipient's mark has passed the batch that carried the records.
func (p *planner) hasArrived(pending positions.Pending, lane uint32) bool {
	for _, st := range p.present.lanes {
		form, _ := st.Identity()
		if to, _ := st.Sink(pending.To); p.present.id == p.LogID && form.Lane == lane && pending.Batch > 0 && to.Cursor > pending.Batch {
			return true
		}
	}
	return pending.Batch > 0 && slices.ContainsFunc(p.destinations, func(d *destination) bool {
		mark, _ := d.markOf(lane)
		return d.name == pending.To && mark.Next > pending.Batch
	})
}

// discarded tells whether the present log shows that an operator has discarded all parked records
// since a sink's last delivery.
func (p *planner) discarded(d *destination, mark sinks.Mark) bool {
	st := p.present.current(d, mark)
	return st != nil && st.ParkedBySink()[d.name] == 0 && len(st.OpenParcels()) == 0
}

func namesOf(pending positions.Pending) string {
	var parts []string
	unnamed := pending.Records
	for _, partition := range slices.Sorted(maps.Keys(pending.First)) {
		offsets := pending.First[partition]
		parts = append(parts, partition+" at "+strings.Trim(fmt.Sprint(offsets), "[]"))
		unnamed -= int64(len(offsets))
	}
	if unnamed > 0 {
		parts = append(parts, fmt.Sprintf("%d more", unnamed))
	}
	return strings.Join(parts, ", ")
}

// reportUnusedFrom warns an operator who expects --from to fill an emptied destination.
func (p *planner) reportUnusedFrom() {
	if p.timed && !slices.ContainsFunc(p.Sinks, func(s SinkPlan) bool { return s.Basis == ByTime || s.Basis == NewDestination }) {
		p.Notes = append(p.Notes, "--from applies to no sink. An emptied destination keeps its positions: "+
			"to fill it from Kafka, drop the table or move the directory away, and adopt again.")
	}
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
