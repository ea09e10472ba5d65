package destinations

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
	"forebay/sinks"
)

// noTopics stands in the list of a sink that gets only dead letters, because an empty list means
// all topics. No topic of Kafka can have this name.
const noTopics = "(none)"

// ConfiguredTopics returns the selectors of the topics that the configuration routes to a sink. An
// empty list means all topics.
func ConfiguredTopics(c *config.Config, sink string) []string {
	if c.LettersOnly(sink) {
		return []string{noTopics}
	}
	return c.Sinks[sink].Selectors()
}

// topics returns the topics that are routed to a sink from now on.
func (cl *claimer) topics(name string) []string { return ConfiguredTopics(cl.config, name) }

// checkLettersOnly refuses a sink that has had all topics and would silently lose them. That
// happens when another sink begins to name it in the key "refused". For a new sink, the check
// records that it has no topics, before the sink gets a cursor.
func (cl *claimer) checkLettersOnly(ctx context.Context, name string) error {
	if !cl.config.LettersOnly(name) {
		return nil
	}
	if _, known := cl.lane.Sink(name); !known {
		text, err := json.Marshal([]routing{{Topics: cl.topics(name)}})
		if err != nil {
			return err
		}
		return cl.term.Set(ctx, sinkstate.Topics.Key(name), string(text))
	}
	if slices.ContainsFunc(routesOf(cl.lane, name), func(r routing) bool { return len(r.Topics) > 0 }) {
		return nil // somebody has chosen its topics before
	}
	return errors.New("the sink has received all topics so far, but would now receive only dead letters, " +
		"because another sink references it in the refused key and it lists no topics. " +
		"List the sink's topics to keep receiving them, or send the dead letters to a new sink")
}

// unlessStale wraps settle so that a replaced mapping refuses nothing. An attempt at the open
// batch may have begun before the resume, and would park the redriven records again.
func (r *reloadable) unlessStale(settle sinks.Settle) sinks.Settle {
	return func(ctx context.Context, refused []record.Refusal) error {
		if len(refused) > 0 && r.stale() {
			return sinks.Reopen(errors.New("the mapping has changed; reopening the sink"))
		}
		return settle(ctx, refused)
	}
}
