package positions

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"

	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
	"forebay/receiver"
)

// A sink that takes over a topic from another gateway adopts the offsets at which that gateway has
// stopped. The records below them are then omitted, exactly as after the adoption of a lost log.

// handoverKey names a value that is set before a lane's first such handover.
const handoverKey = "handover"

// mayOmit tells whether any sink of the lane can have adopted offsets.
func mayOmit(log Values) bool {
	_, handedOver := log.Value(handoverKey)
	return handedOver || Adoption(log) > 0
}

// InLane tells whether a partition belongs to a lane of a log with so many lanes.
func (p Partition) InLane(lane, lanes uint32) bool {
	_, topic := record.SplitTopic(p.Topic)
	return receiver.Lane(topic, p.Number, lanes) == lane
}

// Lacking returns those of the offsets that are above the adopted ones.
func (a Adopted) Lacking(offsets Offsets) Offsets {
	lacking := maps.Clone(offsets)
	maps.DeleteFunc(lacking, func(p Partition, at record.Position) bool {
		floor, has := a.Offsets[p]
		return has && floor.TopicID == at.TopicID && floor.Next >= at.Next
	})
	return lacking
}

// Following is like Omits, but also follows later changes of the sink's adopted offsets.
func (a Adopted) Following(sink string) func(seq uint64) func(*record.Record) bool {
	type version struct {
		Adopted
		text string
	}
	var last atomic.Pointer[version]
	last.Store(&version{Adopted: a})
	return func(seq uint64) func(*record.Record) bool {
		if text, _ := sinkstate.Adopted.Of(a.log, sink); text != last.Load().text {
			if now, err := AdoptedBy(a.log, sink); err == nil { // only Adopt changes a value that was readable
				last.Store(&version{now, text})
			}
		}
		return last.Load().Omits(seq)
	}
}

// WhyNotAdoptable says, as a clause, why the offsets cannot tell which records of a lane another
// gateway has delivered. It returns "" if they can.
func WhyNotAdoptable(l History, offsets Offsets) string {
	e := new(ends).follow(l)
	for _, p := range offsets.Partitions() {
		if e.of(p) != never {
			return "the offsets of topic " + p.Topic + " moved backward"
		}
	}
	return WhyReused(l, offsets)
}

// Adopt adds offsets to those that a sink has adopted. Calls for one sink must not overlap.
func Adopt(ctx context.Context, term sinkstate.Term, sink string, offsets Offsets) error {
	adopted, err := AdoptedBy(term, sink)
	lacking := adopted.Lacking(offsets)
	if err != nil || len(lacking) == 0 {
		return err
	}
	all := Offsets{}
	maps.Copy(all, adopted.Offsets)
	maps.Copy(all, lacking)
	// A crash between two pieces would leave the value unreadable.
	entries := AdoptedValues(sink, all)
	if len(entries) > 1 {
		return errors.New("the sink has adopted the offsets of too many partitions to add these")
	}
	if !mayOmit(term) {
		err = term.Set(ctx, handoverKey, "1")
	}
	if err == nil {
		err = term.Set(ctx, entries[0].Key, entries[0].Value)
	}
	if err != nil {
		return fmt.Errorf("recording the offsets in the log: %w", err)
	}
	return nil
}
