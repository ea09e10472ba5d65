package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/sinks/internal/kind/iceberg/catalog"
)

// These begin the properties of a ledger. DESIGN.md shows their values.
const (
	intentPrefix = OwnPrefix + "intent."
	entryPrefix  = OwnPrefix + "table."
	lossPrefix   = OwnPrefix + "lost."
	startPrefix  = OwnPrefix + "start."
)

// Intent names the tables to which a lane may be committing one batch.
type Intent struct {
	// Mark becomes the lane's mark once each table has its share.
	Mark Mark `json:"mark"`
	// Upserts is true if applying the batch again gives the same rows.
	Upserts bool `json:"upserts,omitempty"`
	// Partial is true if Shares has just the tables that contain the batch, and the others are fenced.
	Partial bool    `json:"partial,omitempty"`
	Shares  []Share `json:"tables"`
}

// Share is one table's part of a batch.
type Share struct {
	Name MemberName `json:"name"`
	// Next is that of the lane's mark in the table, once the table has the share.
	Entry
	// Staged is nil for an upsert, whose deletes depend on the table at the time of the commit.
	Staged *Staged `json:"staged,omitempty"`
}

// Staged is the manifest of an append that has been written but perhaps not committed.
type Staged struct {
	Manifest string `json:"manifest"`
	Files    int32  `json:"files"`
	SchemaID int    `json:"schema"`
	SpecID   int    `json:"spec"`
}

// Entry is what a ledger knows of one lane in one table.
type Entry struct {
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

func entryKey(lane uint32, name MemberName) string {
	return fmt.Sprint(entryPrefix, lane, ".") + string(name)
}

// IntentOf returns nil if the lane has no batch in progress.
func (v *View) IntentOf(lane uint32) (*Intent, error) {
	if !v.HasOwner() || v.Properties[intentKey(lane)] == "" {
		return nil, nil
	}
	in := new(Intent)
	return in, decode(v.Properties, intentKey(lane), in)
}

// EntryOf returns the zero value for a table that the lane has never written.
func (v *View) EntryOf(lane uint32, name MemberName) (e Entry, err error) {
	if key := entryKey(lane, name); v.Properties[key] != "" {
		err = decode(v.Properties, key, &e)
	}
	return e, err
}

// HasWritten reports whether any lane has written a table.
func (v *View) HasWritten(name MemberName) bool {
	for lane := range v.Marks {
		if v.Properties[entryKey(lane, name)] != "" {
			return true
		}
	}
	return false
}

// EntriesOf returns the tables that a lane has written.
func (v *View) EntriesOf(lane uint32) (_ map[MemberName]Entry, err error) {
	all, prefix := map[MemberName]Entry{}, entryKey(lane, "")
	for key := range v.Properties {
		if name, found := strings.CutPrefix(key, prefix); found {
			if all[MemberName(name)], err = v.EntryOf(lane, MemberName(name)); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// MemberTopics returns each table that any lane has written or is writing, with its topics.
func (v *View) MemberTopics() (map[MemberName][]string, error) {
	all := map[MemberName][]string{}
	for lane := range v.Marks {
		entries, err := v.EntriesOf(lane)
		if err != nil {
			return nil, err
		}
		in, err := v.IntentOf(lane)
		if err != nil {
			return nil, err
		}
		for _, s := range in.shares() {
			entries[s.Name] = s.Entry
		}
		for name, e := range entries {
			all[name] = Union(all[name], e.Topics)
		}
	}
	return all, nil
}

func Union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// shares accepts nil.
func (in *Intent) shares() []Share {
	if in == nil {
		return nil
	}
	return in.Shares
}

// keysWith lists the properties that begin with one of some prefixes.
func (v *View) keysWith(prefixes ...string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.Properties)), func(key string) bool {
		return !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	})
}

func (c *Change) set(properties map[string]string) {
	if len(properties) > 0 {
		c.Updates = append(c.Updates, catalog.SetProperties(properties))
	}
}

func (c *Change) unset(keys ...string) {
	if len(keys) > 0 {
		c.Updates = append(c.Updates, catalog.RemoveProperties(keys...))
	}
}

// RecordShares makes a change note that some tables have their shares.
func (c *Change) RecordShares(shares []Share) {
	entries := map[string]string{}
	for _, s := range shares {
		entries[entryKey(c.Lane, s.Name)] = Encode(s.Entry)
	}
	c.set(entries)
}

// Complete makes a change end an intent whose tables all have their shares.
func (c *Change) Complete(in *Intent) {
	term, sequence := c.Mark.Term, c.Mark.Sequence
	c.Mark = in.Mark
	c.Mark.Term, c.Mark.Sequence = term, sequence
	c.RecordShares(in.Shares)
	c.RemoveIntent()
}

func startKey(lane uint32) string { return fmt.Sprint(startPrefix, lane) }

// StartOf returns the batch from which the ledger records all shares of a lane.
func (v *View) StartOf(lane uint32) (start uint64, err error) {
	if key := startKey(lane); v.Properties[key] != "" {
		err = decode(v.Properties, key, &start)
	}
	return start, err
}

// MemberName is what the pattern gives for a record, with a slash for each dot within a placeholder's value.
// It keeps apart the topics a.b and a_b, which name the same table.
type MemberName string

// String undoes [markDots], for messages.
func (n MemberName) String() string { return strings.ReplaceAll(string(n), "/", ".") }

// LedgerMark is the mark from which a new log continues. A staged batch is as good as delivered, and an
// upsert can be applied again.
func (v *View) LedgerMark(lane uint32) (Mark, error) {
	m := v.Marks[lane]
	switch in, err := v.IntentOf(lane); {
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

// SetIntent stores the lane's intent.
func (c *Change) SetIntent(in Intent) { c.set(map[string]string{intentKey(c.Lane): Encode(in)}) }

// RemoveIntent removes the lane's intent.
func (c *Change) RemoveIntent() { c.unset(intentKey(c.Lane)) }

// SetStart stores that the ledger records all of the lane's shares from the change's mark onward.
func (c *Change) SetStart() { c.set(map[string]string{startKey(c.Lane): Encode(c.Mark.Next)}) }

// ClearLedger removes the intents, entries, losses and starts of all lanes.
func (c *Change) ClearLedger(v *View) {
	c.unset(v.keysWith(intentPrefix, entryPrefix, lossPrefix, startPrefix)...)
}
