package iceberg

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/sinks/internal/kind/iceberg/catalog"
)

// These begin the properties of a ledger. DESIGN.md shows their values.
const (
	intentPrefix = ownPrefix + "intent."
	entryPrefix  = ownPrefix + "table."
	lossPrefix   = ownPrefix + "lost."
	startPrefix  = ownPrefix + "start."
)

// intent names the tables to which a lane may be committing one batch.
type intent struct {
	// Mark becomes the lane's mark once each table has its share.
	Mark mark `json:"mark"`
	// Upserts is true if applying the batch again gives the same rows.
	Upserts bool `json:"upserts,omitempty"`
	// Partial is true if Shares has just the tables that contain the batch, and the others are fenced.
	Partial bool    `json:"partial,omitempty"`
	Shares  []share `json:"tables"`
}

// share is one table's part of a batch.
type share struct {
	Name memberName `json:"name"`
	// Next is that of the lane's mark in the table, once the table has the share.
	entry
	// Staged is nil for an upsert, whose deletes depend on the table at the time of the commit.
	Staged *staged `json:"staged,omitempty"`
}

// staged is the manifest of an append that has been written but perhaps not committed.
type staged struct {
	Manifest string `json:"manifest"`
	Files    int32  `json:"files"`
	SchemaID int    `json:"schema"`
	SpecID   int    `json:"spec"`
}

// entry is what a ledger knows of one lane in one table.
type entry struct {
	UUID string `json:"uuid"`
	Next uint64 `json:"next"`
	// First is the lowest batch that the lane has written there.
	First uint64 `json:"first"`
	// Excused is 0, or the batch from which the table may lack rows, because that loss has been reported
	// or a rewind delivers them again. The next share resets it.
	Excused uint64 `json:"excused,omitempty"`
	// Topics is sorted, and has all topics that the lane has written there.
	Topics []string `json:"topics"`
}

func intentKey(lane uint32) string { return fmt.Sprint(intentPrefix, lane) }

func entryKey(lane uint32, name memberName) string {
	return fmt.Sprint(entryPrefix, lane, ".") + string(name)
}

// intentOf returns nil if the lane has no batch in progress.
func (v *view) intentOf(lane uint32) (*intent, error) {
	if !v.owned() || v.Properties[intentKey(lane)] == "" {
		return nil, nil
	}
	in := new(intent)
	return in, decode(v.Properties, intentKey(lane), in)
}

// entryOf returns the zero value for a table that the lane has never written.
func (v *view) entryOf(lane uint32, name memberName) (e entry, err error) {
	if key := entryKey(lane, name); v.Properties[key] != "" {
		err = decode(v.Properties, key, &e)
	}
	return e, err
}

// hasWritten reports whether any lane has written a table.
func (v *view) hasWritten(name memberName) bool {
	for lane := range v.marks {
		if v.Properties[entryKey(lane, name)] != "" {
			return true
		}
	}
	return false
}

// entriesOf returns the tables that a lane has written.
func (v *view) entriesOf(lane uint32) (_ map[memberName]entry, err error) {
	all, prefix := map[memberName]entry{}, entryKey(lane, "")
	for key := range v.Properties {
		if name, found := strings.CutPrefix(key, prefix); found {
			if all[memberName(name)], err = v.entryOf(lane, memberName(name)); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// memberTopics returns each table that any lane has written or is writing, with its topics.
func (v *view) memberTopics() (map[memberName][]string, error) {
	all := map[memberName][]string{}
	for lane := range v.marks {
		entries, err := v.entriesOf(lane)
		if err != nil {
			return nil, err
		}
		in, err := v.intentOf(lane)
		if err != nil {
			return nil, err
		}
		for _, s := range in.shares() {
			entries[s.Name] = s.entry
		}
		for name, e := range entries {
			all[name] = union(all[name], e.Topics)
		}
	}
	return all, nil
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// shares accepts nil.
func (in *intent) shares() []share {
	if in == nil {
		return nil
	}
	return in.Shares
}

// keysWith lists the properties that begin with one of some prefixes.
func (v *view) keysWith(prefixes ...string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.Properties)), func(key string) bool {
		return !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	})
}

func (c *change) set(properties map[string]string) {
	if len(properties) > 0 {
		c.further = append(c.further, catalog.SetProperties(properties))
	}
}

func (c *change) unset(keys ...string) {
	if len(keys) > 0 {
		c.further = append(c.further, catalog.RemoveProperties(keys...))
	}
}

// record makes a change note that some tables have their shares.
func (c *change) record(shares []share) {
	entries := map[string]string{}
	for _, s := range shares {
		entries[entryKey(c.lane, s.Name)] = encode(s.entry)
	}
	c.set(entries)
}

// complete makes a change end an intent whose tables all have their shares.
func (c *change) complete(in *intent) {
	term, sequence := c.mark.Term, c.mark.Sequence
	c.mark = in.Mark
	c.mark.Term, c.mark.Sequence = term, sequence
	c.record(in.Shares)
	c.removeIntent()
}

func startKey(lane uint32) string { return fmt.Sprint(startPrefix, lane) }

// startOf returns the batch from which the ledger records all shares of a lane.
func (v *view) startOf(lane uint32) (start uint64, err error) {
	if key := startKey(lane); v.Properties[key] != "" {
		err = decode(v.Properties, key, &start)
	}
	return start, err
}

// memberName is what the pattern gives for a record, with a slash for each dot within a placeholder's value.
// It keeps apart the topics a.b and a_b, which name the same table.
type memberName string

// String undoes [markDots], for messages.
func (n memberName) String() string { return strings.ReplaceAll(string(n), "/", ".") }

// ledgerMark is the mark from which a new log continues. A staged batch is as good as delivered, and an
// upsert can be applied again.
func (v *view) ledgerMark(lane uint32) (mark, error) {
	m := v.marks[lane]
	switch in, err := v.intentOf(lane); {
	case err != nil:
		return m, err
	case in == nil || in.Upserts:
	case in.Partial:
		m.Positions = ""
	default:
		m.Next, m.Positions = in.Mark.Next, in.Mark.Positions
	}
	return m, nil
}

// setIntent stores the lane's intent.
func (c *change) setIntent(in intent) { c.set(map[string]string{intentKey(c.lane): encode(in)}) }

// removeIntent removes the lane's intent.
func (c *change) removeIntent() { c.unset(intentKey(c.lane)) }

// setStart stores that the ledger records all of the lane's shares from the change's mark onward.
func (c *change) setStart() { c.set(map[string]string{startKey(c.lane): encode(c.mark.Next)}) }

// clearLedger removes the intents, entries, losses and starts of all lanes.
func (c *change) clearLedger(v *view) {
	c.unset(v.keysWith(intentPrefix, entryPrefix, lossPrefix, startPrefix)...)
}
