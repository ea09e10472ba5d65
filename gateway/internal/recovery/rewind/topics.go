package rewind

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/readback"
	"forebay/internal/record/provenance"
	"forebay/internal/selection"
)

// isNarrowed reports whether only some of the sink's topics are redelivered.
func (s *Survey) isNarrowed() bool { return len(s.Planned.Topics) > 0 }

// selects returns the test for the topics that are redelivered, or for the other topics after [Survey.ofOthers].
func (s *Survey) selects() func(topic string) bool {
	isRewound := selection.Selects(s.Planned.Topics)
	return func(topic string) bool { return isRewound(topic) != s.isInverted }
}

// ofOthers returns the same range for the topics that are not redelivered.
func (s *Survey) ofOthers() *Survey {
	others := *s
	others.isInverted = true
	if s.Kafka != nil {
		others.Kafka = &KafkaRange{Start: s.Kafka.OthersStart, Had: s.Kafka.Had}
	}
	return &others
}

// only returns a copy of some offsets without the topics that the survey leaves out.
func (s *Survey) only(offsets positions.Offsets) positions.Offsets {
	selects, own := s.selects(), positions.Offsets{}
	for p, at := range offsets {
		if selects(p.Topic) {
			own[p] = at
		}
	}
	return own
}

// splitTopics divides the topics that the sink has received into those that are redelivered, and the others.
func splitTopics(lanes []Answer) (selected, others []string) {
	for _, l := range lanes {
		selects := l.selects()
		for _, topic := range l.Again.Topics {
			if selects(topic) {
				selected = append(selected, topic)
			} else {
				others = append(others, topic)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(selected))), slices.Compact(slices.Sorted(slices.Values(others)))
}

// sharersOf returns the topics that are not redelivered, although they may write to the same tables.
func sharersOf(lanes []Answer) []string {
	if len(lanes) == 0 {
		return nil
	}
	return lanes[0].Naming.Sharers(splitTopics(lanes))
}

// checkTopics rejects a topic that the sink has never received. It reports whether the command leaves out
// any topic.
func checkTopics(c command, lanes []Answer) (leavesOut bool, _ error) {
	selected, others := splitTopics(lanes)
	reject := conflict
	if len(selected) == 0 {
		reject = nothingToDo
	}
	for _, selector := range c.Topics {
		if !slices.ContainsFunc(selected, selection.Selects([]string{selector})) {
			return false, reject("sink %s has not received topic %s; its topics are: %s", c.sink, selector, listTopics(slices.Concat(selected, others)))
		}
	}
	return len(others) > 0, nil
}

func listTopics(topics []string) string {
	const shown = 10
	if len(topics) == 0 {
		return "none yet"
	}
	if len(topics) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(topics[:shown], ", "), len(topics)-shown)
	}
	return strings.Join(topics, ", ")
}

// including returns the command that also redelivers some further topics.
func (c command) including(topics []string, lanes []Answer) command {
	if _, others := splitTopics(lanes); len(topics) == len(others) {
		c.Topics = nil
	} else {
		c.Topics = slices.Concat(c.Topics, topics)
	}
	return c
}

// checkSharers rejects a command that would overwrite or miscount the rows of the topics that it leaves out.
// A table that only appends rows needs no such check, because its DELETE selects the rows by their topic.
func (l *Local) checkSharers(ctx context.Context, c command, lanes []Answer, each func()) error {
	sharers := sharersOf(lanes)
	const mayShare = "The sink's other topics (%s) may write to the same table"
	switch {
	case len(sharers) == 0:
		return nil
	case l.mode() == readback.Combines:
		return object(mayShare+", and totals can be computed again only as a whole. To include those topics, run %s.", listTopics(sharers), c.including(sharers, lanes))
	case c.Accepts(api.RiskOrder), l.Built.Repair.Table != nil && l.mode() == readback.Appends:
		return nil
	}
	sharers, err := l.findKeyedSharers(ctx, lanes, each)
	if err != nil {
		return object(mayShare+", which could not be checked: %s. If they do not, add --accept=order to skip the check.", listTopics(sharersOf(lanes)), api.OneLine(err))
	}
	if len(sharers) == 0 {
		return nil
	}
	return object("The sink's other topics (%s) write to the same table, so a redelivered record could overwrite a newer one with the same key. "+
		"To include those topics, run %s. If the topics never have a key in common, add --accept=order.", listTopics(sharers), c.including(sharers, lanes))
}

// findKeyedSharers returns nothing unless the sink keeps rows by key. If the records choose their tables, it
// reads the range for all topics.
func (l *Local) findKeyedSharers(ctx context.Context, lanes []Answer, each func()) ([]string, error) {
	keys, err := l.Built.KeyEvaluator(ctx)
	if err != nil || keys == nil {
		return nil, err
	}
	defer keys.Close()
	if lanes[0].Naming.IsKnown() {
		return sharersOf(lanes), nil
	}
	records := l.newSource()
	defer records.close()
	var outcome readback.Outcome
	var isLetter bool
	ctx = provenance.WithLetters(l.Built.Delivery.WithTopics(ctx), &isLetter)
	eachWrite := func(part func(*Survey) *Survey, fn func(topic string)) error {
		for k := range lanes {
			err := records.read(ctx, k, part(&lanes[k].Survey), inRange, func(rec placed) error {
				each()
				isLetter = rec.Letter
				err := keys.Try(ctx, rec.Record, &outcome)
				if err == nil && len(outcome.Writes) > 0 {
					fn(rec.Topic)
				}
				return err
			})
			if err != nil {
				return err
			}
		}
		return nil
	}
	tables, sharers := map[string]bool{}, map[string]bool{}
	err = eachWrite(func(s *Survey) *Survey { return s }, func(string) { tables[strings.ToLower(strings.Clone(outcome.Table))] = true })
	if err == nil {
		err = eachWrite((*Survey).ofOthers, func(topic string) {
			if !sharers[topic] && tables[strings.ToLower(outcome.Table)] {
				sharers[strings.Clone(topic)] = true
			}
		})
	}
	return slices.Sorted(maps.Keys(sharers)), err
}

// takesOthers says why a deletion cannot be limited to the command's topics, or returns "". No flag accepts
// that, because the other topics are not redelivered.
func (d *deletion) takesOthers(c command, lanes []Answer) string {
	sharers := sharersOf(lanes)
	if d.Empties == "" || len(sharers) == 0 {
		return ""
	}
	return fmt.Sprintf("No statement can delete only the rows of these topics, because %s, and the sink's other topics (%s) may write to the same table. To include those topics, run %s.",
		d.Empties, listTopics(sharers), c.including(sharers, lanes))
}
