package api

import (
	"fmt"
	"maps"
	"slices"

	"forebay/internal/notice"
)

// refusingSink sums up the lanes in which a sink refuses most of its records.
type refusingSink struct {
	SinkRefusing
	lanes []uint32
	parks bool
}

// refusals reports the sinks that refuse most of their records. Such a sink keeps up with the log,
// so it would otherwise look healthy.
func (d *diagnosis) refusals() {
	all := map[string]refusingSink{}
	for _, l := range d.status.Lanes {
		for _, s := range l.Sinks {
			if s.Refusing == nil {
				continue
			}
			sum := all[s.Name]
			sum.Records += s.Refusing.Records
			sum.Refused += s.Refusing.Refused
			sum.Reason = s.Refusing.Reason
			sum.lanes, sum.parks = append(sum.lanes, l.Lane), sum.parks || s.Parked > 0
			all[s.Name] = sum
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		sum := all[name]
		repair := fmt.Sprintf("Then run `forebay sinks rewind %s --to TIME --with-refused` to redeliver the refused records.", name)
		if sum.parks {
			repair = fmt.Sprintf("Then run `forebay parked redrive --all --sink %s` to deliver the parked records.", name)
		}
		d.add(name, sum.lanes, notice.Notice{
			Code: notice.SinkRefusing,
			Message: fmt.Sprintf("Sink %s has refused %d of its last %d records%s. Most recent reason: %s",
				name, sum.Refused, sum.Records, d.in(sum.lanes), d.quote(sum.Reason)),
			Next: "Fix the mapping, the destination or the producer. " + repair,
		})
	}
}
