package destinations

import (
	"context"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/hiding"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// writings says under which rules for hiding fields a lane has written to a keyed destination. It is a
// part of held/<sink>.
type writings struct {
	// Written lists the rules whose rows the destination may have, oldest first.
	Written []written `json:"written,omitempty"`
	// Cleared lets the other lanes learn of a rebuild, because they may open the table after it has new rows.
	Cleared cleared `json:"cleared,omitzero"`
}

type written struct {
	Rules hiding.Rules `json:"rules"`
	// Rewind is the ID of the sink's last rewind at the time of the last write.
	Rewind string `json:"rewind,omitempty"`
}

// cleared lists rules of which no table had conflicting rows, at some time after a rewind was resumed.
type cleared struct {
	Rewind string   `json:"rewind"`
	Rules  []uint32 `json:"rules"`
}

// maxWritten bounds writings.Written. The oldest and the newest entries are kept.
const maxWritten = 4

func (w *writings) rules() (all []hiding.Rules) {
	for _, entry := range w.Written {
		all = append(all, entry.Rules)
	}
	return all
}

// add notes that rows may be written under some rules.
func (w *writings) add(rules hiding.Rules, rewind string) {
	w.Written = slices.DeleteFunc(w.Written, func(entry written) bool { return entry.Rules.Equal(rules) })
	if len(w.Written) == maxWritten {
		w.Written = slices.Delete(w.Written, 1, 2)
	}
	w.Written = append(w.Written, written{rules, rewind})
}

// supersede replaces entries with the present rules. Those stand in for them from then on, because
// some tables may keep rows whose keys are the same under both.
func (w *writings) supersede(now written, isOver func(written) bool) {
	before := len(w.Written)
	w.Written = slices.DeleteFunc(w.Written, func(entry written) bool { return !entry.Rules.Equal(now.Rules) && isOver(entry) })
	if len(w.Written) < before {
		w.add(now.Rules, now.Rewind)
	}
}

// covers reports whether the rows of an entry were gone when this finding was made.
func (c cleared) covers(entry written, lastRewind string) bool {
	isOlder := lastRewind != "" && c.Rewind == lastRewind && entry.Rewind != lastRewind
	return isOlder && slices.Contains(c.Rules, entry.Rules.Sum())
}

// adoptRules gives rules to the rows that version 0.6 has written, which recorded only the mapping's checksum.
func (h *holders) adoptRules(settings *config.Sink, known record.SinkState, rewind string) {
	if len(h.Written) > 0 || known.Delivered == 0 || !hiding.MayKeepKeys(settings) {
		return
	}
	if h.lastUsed(settings) {
		h.add(hiding.RulesOf(settings.Mapping), rewind)
	} else if len(h.Mappings) > 0 {
		h.add(hiding.Assumed(settings.Mapping), rewind)
	}
}

// LaneLog is a lane's state, whether the lane is open or was read from its files.
type LaneLog interface {
	positions.Values
	Topics() []string
	Sink(name string) (record.SinkState, bool)
}

// CompareRules prepares the comparison of a sink's settings with its tables, from what all lanes know.
// former is the sink's name in the log. It also returns Kafka's names of the sink's topics in the log.
func CompareRules[L LaneLog](lanes []L, file *config.Config, name, former string) (c hiding.Comparison, topics []string) {
	settings, gets := file.Sinks[name], file.SinkGets(name)
	c = hiding.Comparison{File: file, Sink: name, Settings: &settings}
	for _, l := range lanes {
		h, _ := holdersOf(l, former)
		known, _ := l.Sink(former)
		h.adoptRules(&settings, known, "")
		for _, rules := range h.rules() {
			if !slices.ContainsFunc(c.Written, rules.Equal) {
				c.Written = append(c.Written, rules)
			}
		}
		for _, inLog := range l.Topics() {
			if _, topic := record.SplitTopic(inLog); gets(inLog) {
				topics = append(topics, topic)
			}
		}
	}
	return c, slices.Compact(slices.Sorted(slices.Values(topics)))
}

// changeWritings takes a log entry only if edit changes something. It shares the lock of the other
// writer of held/<sink> that runs during deliveries.
func (r *reloadable) changeWritings(ctx context.Context, edit func(w *writings, now written)) error {
	r.unmarked.mu.Lock()
	defer r.unmarked.mu.Unlock()
	h, _ := r.cl.holders(r.name)
	edit(&h.writings, written{hiding.RulesOf(r.now.Load().settings.Mapping), RewindOf(r.cl.lane, r.name).ID})
	return r.cl.setHolders(ctx, r.name, h)
}
