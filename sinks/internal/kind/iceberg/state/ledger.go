package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/sinks/internal/kind/iceberg/catalog"
)

// These prefixes begin the names of a ledger's properties. ../DESIGN.md shows their values.
const (
	intentPrefix = OwnPrefix + "intent."
	entryPrefix  = OwnPrefix + "table."
	lossPrefix   = OwnPrefix + "lost."
	startPrefix  = OwnPrefix + "start."
)

// Intent lists the tables to which a lane may be committing one batch.
type Intent struct {
	// Mark becomes the lane's mark once every table contains its share.
	Mark Mark `json:"mark"`
	// Upserts is true if applying the batch again produces the same rows.
	Upserts bool `json:"upserts,omitempty"`
	// Partial is true if Shares lists only the tables that contain the batch, and all other tables
	// have been fenced.
	Partial bool    `json:"partial,omitempty"`
	Shares  []Share `json:"tables"`
}

// Share is one table's part of a batch.
type Share struct {
	Name MemberName `json:"name"`
	// Entry becomes the ledger's entry once the table contains the share. Its Next is then also the
	// Next of the lane's mark in the table.
	Entry
	// Staged is nil for an upsert, whose deletes depend on the table at the time of the commit.
	Staged *Staged `json:"staged,omitempty"`
}

// Staged describes the manifest of an append that has been written, but perhaps not committed.
type Staged struct {
	Manifest string `json:"manifest"`
	Files    int32  `json:"files"`
	SchemaID int    `json:"schema"`
	SpecID   int    `json:"spec"`
}

// Entry is the ledger's record of what one lane has committed to one table.
type Entry struct {
	UUID string `json:"uuid"`
	Next uint64 `json:"next"`
	// First is the lowest batch that the lane has written to the table.
	First uint64 `json:"first"`
	// Excused is the first batch whose rows the table is allowed to lack, because their loss has
	// been reported or a rewind is redelivering them. It is 0 if there is none. The next share
	// resets it.
	Excused uint64 `json:"excused,omitempty"`
	// Topics lists all topics that the lane has written to the table, in sorted order.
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

// HasWritten reports whether any lane has written to a table.
func (v *View) HasWritten(name MemberName) bool {
	for lane := range v.Marks {
		if v.Properties[entryKey(lane, name)] != "" {
			return true
		}
	}
	return false
}

// EntriesOf returns the entries of all tables that a lane has written.
func (v *View) EntriesOf(lane uint32) (_ map[MemberName]Entry, err error) {
	all := map[MemberName]Entry{}
	prefix := entryKey(lane, "")
	for key := range v.Properties {
		if name, found := strings.CutPrefix(key, prefix); found {
			if all[MemberName(name)], err = v.EntryOf(lane, MemberName(name)); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// MemberTopics returns the topics of each table that any lane has written or is writing.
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

// Union returns the strings that are in a or in b, sorted and without duplicates.
func Union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// shares returns the intent's shares, or none if the intent is nil.
func (in *Intent) shares() []Share {
	if in == nil {
		return nil
	}
	return in.Shares
}

// keysWith returns the sorted names of the properties that begin with any of the prefixes.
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

// RecordShares stores the entries of tables that contain their shares.
func (c *Change) RecordShares(shares []Share) {
	entries := map[string]string{}
	for _, s := range shares {
		entries[entryKey(c.Lane, s.Name)] = Encode(s.Entry)
	}
	c.set(entries)
}

// Complete ends an intent whose tables all contain their shares, and advances the lane's mark.
func (c *Change) Complete(in *Intent) {
	term := c.Mark.Term
	sequence := c.Mark.Sequence
	c.Mark = in.Mark
	c.Mark.Term = term
	c.Mark.Sequence = sequence
	c.RecordShares(in.Shares)
	c.RemoveIntent()
}

func startKey(lane uint32) string { return fmt.Sprint(startPrefix, lane) }

// StartOf returns the first batch from which the ledger records all shares of a lane.
func (v *View) StartOf(lane uint32) (start uint64, err error) {
	if key := startKey(lane); v.Properties[key] != "" {
		err = decode(v.Properties, key, &start)
	}
	return start, err
}

// MemberName is the name that the table pattern produces for a record, with a slash in place of
// each dot in a placeholder's value. It distinguishes the topics a.b and a_b, which map to the same
// table.
type MemberName string

// String returns the name with its original dots, for use in messages.
func (n MemberName) String() string { return strings.ReplaceAll(string(n), "/", ".") }

// LedgerMark returns the mark from which a new log continues. A staged append counts as delivered,
// because its intent can be concluded without the log. An open upsert does not, because it can be
// applied again.
func (v *View) LedgerMark(lane uint32) (Mark, error) {
	m := v.Marks[lane]
	in, err := v.IntentOf(lane)
	if err != nil || in == nil || in.Upserts {
		return m, err
	}
	if in.Partial {
		// No positions describe a batch that only some tables contain.
		m.Positions = ""
		return m, nil
	}
	m.Next = in.Mark.Next
	m.Positions = in.Mark.Positions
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
