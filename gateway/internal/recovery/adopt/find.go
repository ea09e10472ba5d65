package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/receiver"
)

// findings is all that is left of a gateway. A plan follows from it without further I/O.
type findings struct {
	file *config.File
	now  time.Time
	// timed says that the operator has given --from. The surveys' AtStart is then of that time.
	timed        bool
	destinations []*destination             // by name
	kafka        map[string]receiver.Survey // by receiver
	present      presentLog
	// exported is nil unless the operator has supplied the old log's deletions.
	exported *api.Deletions
	// term and batch are the highest that any destination had before the fence.
	term, batch uint64
}

func (c *Command) find(ctx context.Context) (*findings, error) {
	f := &findings{file: c.File, now: time.Now(), timed: !c.From.IsZero(), exported: c.Deletions}
	for _, name := range slices.Sorted(maps.Keys(c.File.Sinks)) {
		c.Step("reading the stored progress of sink " + name)
		d, err := c.readDestination(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("sink %s: %w. An adoption requires access to every configured destination", name, err)
		}
		f.destinations = append(f.destinations, d)
		for _, m := range d.marks {
			f.term, f.batch = max(f.term, m.Term), max(f.batch, m.Next)
		}
	}
	var err error
	if f.present, err = readPresentLog(c.File.Node.DataDir); err != nil {
		return nil, err
	}
	// Kafka is asked last, so that no destination is ahead of its answer.
	c.Step("querying Kafka")
	f.kafka, err = c.surveys(ctx)
	return f, err
}

func (c *Command) surveys(ctx context.Context) (map[string]receiver.Survey, error) {
	all := map[string]receiver.Survey{}
	for _, from := range c.File.KafkaSources() {
		limited, cancel := context.WithTimeout(ctx, askTimeout)
		at := cmp.Or(c.From, from.Kafka.StartTime())
		if !at.After(Oldest()) {
			at = time.Time{} // a search by time would pass records that have no timestamp
		}
		survey, err := c.Survey(limited, from, at)
		cancel()
		if err != nil {
			return nil, fmt.Errorf("querying the Kafka cluster of [%s]: %w", from.Key("kafka"), err)
		}
		all[from.Name] = survey
	}
	return all, nil
}

// logID finds the id that the new log must keep.
func (f *findings) logID() (string, error) {
	var first *destination
	for _, d := range f.destinations {
		switch {
		case d.claim.LogID == "":
		case first == nil:
			first = d
		case d.claim.LogID != first.claim.LogID:
			return "", f.errTwoLogs(first, d)
		}
	}
	if first != nil {
		return first.claim.LogID, nil
	}
	for _, name := range slices.Sorted(maps.Keys(f.kafka)) {
		if id := f.kafka[name].LogID; id != "" {
			return id, nil
		}
	}
	if f.present.id != "" {
		return f.present.id, nil
	}
	return "", errors.New("nothing to adopt: neither the destinations nor the consumer group have any record of an earlier gateway. " +
		"To start a new gateway, use `forebay run`")
}

// errTwoLogs names the destination that the present log has claimed, so that the operator does
// not give up the one with the records.
func (f *findings) errTwoLogs(a, b *destination) error {
	advice := "one of them, move the one that has no records away"
	for _, d := range []*destination{a, b} {
		if d.claim.LogID == f.present.id {
			advice = fmt.Sprintf("%s, move the destination of sink %s away", d.place, d.name)
		}
	}
	return fmt.Errorf("the destination of sink %s belongs to log %s, but the destination of sink %s belongs to log %s. "+
		"If starting the node on the empty data directory recreated %s. Otherwise, remove one of the two sinks from the configuration",
		a.name, a.claim.LogID, b.name, b.claim.LogID, advice)
}
