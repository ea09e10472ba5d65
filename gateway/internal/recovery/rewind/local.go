package rewind

import (
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/readback"
	"forebay/internal/selection"
	"forebay/replicate"
)

// Local is what the node that was asked has of a sink. It need not lead any lane.
type Local struct {
	Name   string
	Config *config.Config
	Lanes  []*replicate.Lane
	// Settings have the mapping of the file. If Rejected is not nil, they are those in force.
	Settings *config.Sink
	Rejected error
	// Built is made of those settings, and is never opened.
	Built *sinkbuild.Sink
	// Kafka returns a reader of a sink's topics, which the caller closes.
	Kafka func(sink string) *backfill.Kafka
}

// remapped tells whether the destination may have rows of another mapping.
func (l *Local) remapped() bool {
	return slices.ContainsFunc(l.Lanes, func(lane *replicate.Lane) bool { return destinations.UsedOtherMapping(lane, l.Name, l.Settings) })
}

// refusedBefore tells whether the sink has ever dropped a record, or sent a dead letter.
func (l *Local) refusedBefore() bool {
	return slices.ContainsFunc(l.Lanes, func(lane *replicate.Lane) bool {
		known, _ := lane.Sink(l.Name)
		return known.Dropped+known.Sent > 0
	})
}

// hasPosts reports whether the sink may have received records of some topics over HTTP.
func (l *Local) hasPosts(topics []string) bool {
	receives, selects := l.Config.SinkGets(l.Name), selection.Selects(topics)
	gets := func(topic string) bool { return receives(topic) && selects(topic) }
	return slices.ContainsFunc(l.Lanes, func(lane *replicate.Lane) bool { return hasPosts(lane, gets) })
}

// mode is Appends for a sink that cannot be repaired.
func (l *Local) mode() readback.Mode {
	if l.Built.Repair.Table == nil {
		return readback.Appends
	}
	return l.Built.Repair.Table.Mode()
}
