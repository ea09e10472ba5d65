package destinations

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/hiding"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/replicate/state"
	"forebay/sinks"
)

// AdoptedValues returns what a new log must know of a sink that it takes over at batch first.
// marked says that the adoption has moved the marks at place to that batch. rules are those of
// the rows that are already there.
func AdoptedValues(c *config.Config, name, place string, first uint64, marked bool, rules []hiding.Rules) []state.Set {
	var h holders
	if marked {
		h = holders{By: place, Below: first}
		if sink := c.Sinks[name]; c.Cluster != nil && !sharedByAll(&sink) {
			h.By = c.Node.ID + " " + place
		}
	}
	for _, r := range rules {
		h.add(r, "")
	}
	held, _ := json.Marshal(h) // cannot fail for these types
	values := []state.Set{{Key: sinkstate.Holders.Key(name), Value: string(held)}}
	if c.LettersOnly(name) {
		routes, _ := json.Marshal([]routing{{Topics: []string{noTopics}}})
		values = append(values, state.Set{Key: sinkstate.Topics.Key(name), Value: string(routes)})
	}
	return values
}

// checkAdopted refuses a new sink whose destination has marks from before the adoption. This log
// does not know where in Kafka that destination ends.
func (cl *claimer) checkAdopted(ctx context.Context, name string, sink *sinkbuild.Sink) error {
	first := positions.Adoption(cl.lane)
	if h, _ := cl.holders(name); first == 0 || h.By != "" || !cl.storesPositions(name, sink) {
		return nil
	}
	adoptable := sink.Ownership.Adoptable
	claim, err := adoptable.Claim(ctx)
	var marks []sinks.Mark
	if err == nil && claim.LogID == cl.logID {
		marks, err = adoptable.Marks(ctx)
	}
	if err != nil && !errors.Is(err, sinks.ErrAbsent) {
		return err
	}
	if !slices.ContainsFunc(marks, func(m sinks.Mark) bool { return m.Next > 1 && m.Next < first }) {
		return nil
	}
	err = sinks.Permanent(fmt.Errorf("the destination was not included in the adoption, so records would be missing or duplicated. "+
		"Stop the gateway and run `forebay operator adopt -c FILE` again, or run `%s` to continue with the records in this log",
		sinks.Identity{Sink: name}.AcceptCommand()))
	if cl.shortages.accepted(name, err) {
		return nil
	}
	return err
}
