package backfill

import (
	"forebay/internal/api"
	"forebay/replicate/state"
)

// Distance counts the offsets that the sink has passed, and those up to the end of the log.
func (p *Progress) Distance(logged []state.PartitionPosition) api.SinkBackfill {
	d := api.SinkBackfill{Starting: p.Start == nil}
	ends := offsetsOf(logged, p.Gets())
	for partition, at := range p.Positions(logged) {
		d.Left += max(ends[partition].Next-at.Next, 0)
		d.Done += max(at.Next-p.Start[partition].Next, 0)
	}
	return d
}
