package adopt

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/replicate/state"
	"forebay/sinks"
)

// This file reports the refused records that only the old log has held. They lie below the offsets
// at which their sinks go on.

// reportRefused goes by the present log if that is the newest, and otherwise by the positions.
func (p *planner) reportRefused() {
	byPositions := map[string]bool{}
	if !p.presentIsNewest() {
		for _, d := range p.destinations {
			p.reportRefusedInPositions(d)
			byPositions[d.name] = p.stored[d.name].complete()
		}
	}
	for _, st := range p.present.lanes {
		for _, sink := range st.Sinks() {
			if !byPositions[sink.Name] {
				p.reportParkedInLog(st, sink.Name)
			}
		}
		p.reportLettersInLog(st, byPositions)
	}
}

func (p *planner) reportParkedInLog(st *state.State, sink string) {
	if parked := positions.Parked(st.ParkedOf(sink, positions.MaxNamed)); parked.Records > 0 {
		p.missing("Sink %s had %d parked records: %s.", sink, parked.Records, namesOf(parked))
	}
}

// reportLettersInLog leaves out the senders whose positions have reported their letters.
func (p *planner) reportLettersInLog(st *state.State, byPositions map[string]bool) {
	form, _ := st.Identity()
	type route struct{ from, to string }
	var routes []route
	counts := map[route]int64{}
	for _, parcel := range st.OpenParcels() {
		r := route{cmp.Or(parcel.From, parcel.To), parcel.To}
		if byPositions[r.from] || p.hasArrived(positions.Pending{To: r.to, Batch: parcel.Seq}, form.Lane) {
			continue
		}
		if counts[r] == 0 {
			routes = append(routes, r)
		}
		counts[r] += parcel.Records
	}
	for _, r := range routes {
		p.missing("Sink %s may be missing %d records that sink %s refused in lane %d. To deliver them, run `forebay drain` before the adoption.",
			r.to, counts[r], r.from, form.Lane)
	}
}

func (p *planner) reportRefusedInPositions(d *destination) {
	policy := p.file.Sinks[d.name].Refused
	if _, sends := record.DeadLetterSink(policy); !p.stored[d.name].complete() && (sends || policy == "park") {
		p.missing("Sink %s has no stored positions, so it is unknown whether the old log contained parked records or dead letters from this sink.", d.name)
	}
	for _, mark := range d.marks {
		for _, pending := range p.stored[d.name].byLane[mark.Lane].Pending {
			switch {
			case pending.To != "" && !p.hasArrived(pending, mark.Lane):
				p.missing("Sink %s may be missing %d records that sink %s refused: %s.", pending.To, pending.Records, d.name, namesOf(pending))
			case pending.To == "" && !p.discarded(d, mark):
				p.missing("Sink %s had %d parked records at its last delivery: %s.", d.name, pending.Records, namesOf(pending))
			}
		}
	}
}

// hasArrived tells whether the recipient's mark has passed the batch that carried the records.
func (p *planner) hasArrived(pending positions.Pending, lane uint32) bool {
	for _, st := range p.present.lanes {
		form, _ := st.Identity()
		switch to, _ := st.Sink(pending.To); {
		case p.present.id != p.LogID || form.Lane != lane:
		case to.Detached || pending.Batch < to.Joined: // a chunk may have had that number
			return false
		case pending.Batch > 0 && to.Cursor > pending.Batch:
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
