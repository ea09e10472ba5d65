package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/record"
)

// Loss records that a table no longer contains rows that it received from one lane.
type Loss struct {
	Cause string `json:"cause"`
	// From is the first batch whose rows may be missing.
	From uint64 `json:"from"`
}

func lossKey(lane uint32, name MemberName) string {
	return fmt.Sprint(lossPrefix, lane, ".") + string(name)
}

// LossIn compares a table with the lane's entry, which must have been read before the table. It
// returns nil if no rows are missing, or if their loss is excused.
func (e Entry) LossIn(table *View, lane uint32) *Loss {
	var lost Loss
	switch m := table.Marks[lane]; {
	case e.Next == 0:
		return nil
	case e.UUID != table.UUID:
		lost = Loss{Cause: "dropped and created again", From: e.First}
	case table.HasOwner() && m.Next < e.Next:
		lost = Loss{Cause: "rolled back", From: max(m.Cursor, e.First)}
	default:
		return nil
	}
	if e.Excused != 0 && e.Excused <= lost.From {
		return nil
	}
	return &lost
}

// ExcusedFrom returns a copy of the entry that allows the table to lack the batch from and all
// later ones.
func (e Entry) ExcusedFrom(from uint64) Entry {
	e.Excused = min(cmp.Or(e.Excused, from), from)
	return e
}

// lossAt returns the loss in a property. If the property cannot be parsed, it returns a loss that
// no rewind can repair.
func (v *View) lossAt(key string) (lost Loss) {
	if decode(v.Properties, key, &lost) != nil {
		return Loss{Cause: "changed"}
	}
	return lost
}

// ReportLoss stores a loss, unless the ledger already records one that begins no later.
func (c *Change) ReportLoss(ledger *View, name MemberName, lost Loss) {
	key := lossKey(c.Lane, name)
	if ledger.Properties[key] == "" || lost.From < ledger.lossAt(key).From {
		c.set(map[string]string{key: Encode(lost)})
	}
}

// ExcuseFrom records that the lane redelivers some topics in the batch from and all later ones. It
// also removes the losses that this redelivery repairs.
func (c *Change) ExcuseFrom(ledger *View, from uint64, isRedelivered func(topic string) bool) error {
	entries, err := ledger.EntriesOf(c.Lane)
	var excused []Share
	isKept := map[string]bool{}
	for name, e := range entries {
		if slices.ContainsFunc(e.Topics, func(topic string) bool { return !isRedelivered(topic) }) {
			isKept[lossKey(c.Lane, name)] = true
			continue
		}
		excused = append(excused, Share{Name: name, Entry: e.ExcusedFrom(from)})
	}
	c.RecordShares(excused)
	isBeyondReach := func(key string) bool { return isKept[key] || ledger.lossAt(key).From < from }
	c.unset(slices.DeleteFunc(ledger.keysWith(lossKey(c.Lane, "")), isBeyondReach)...)
	return err
}

// LostTable summarizes the losses of one member across all lanes.
type LostTable struct {
	Name MemberName
	// Cause is the cause of the loss in the first of Properties.
	Cause string
	// From lists the first batch that may be missing, for each affected lane.
	From []record.BatchID
	// Properties lists the ledger's properties that record the losses.
	Properties []string
}

// LostTables returns the members that have a loss in any lane, sorted by name.
func (v *View) LostTables() (all []LostTable) {
	keys := map[MemberName][]string{}
	for _, key := range v.keysWith(lossPrefix) {
		_, name, _ := strings.Cut(strings.TrimPrefix(key, lossPrefix), ".")
		keys[MemberName(name)] = append(keys[MemberName(name)], key)
	}
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		lost := LostTable{Name: name, Cause: v.lossAt(keys[name][0]).Cause, Properties: keys[name]}
		for _, lane := range slices.Sorted(maps.Keys(v.Marks)) {
			if key := lossKey(lane, name); v.Properties[key] != "" {
				lost.From = append(lost.From, record.BatchID{Lane: lane, Seq: v.lossAt(key).From})
			}
		}
		all = append(all, lost)
	}
	return all
}
