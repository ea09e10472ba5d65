package iceberg

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/record"
)

// loss says that a table no longer has rows that it had received from one lane.
type loss struct {
	Cause string `json:"cause"`
	// From is the first batch whose rows may be missing.
	From uint64 `json:"from"`
}

func lossKey(lane uint32, name memberName) string {
	return fmt.Sprint(lossPrefix, lane, ".") + string(name)
}

// lossIn compares a table with the lane's entry, which must have been read first. It returns nil if no rows
// are missing, or only excused ones.
func (e entry) lossIn(table *view, lane uint32) *loss {
	var lost loss
	switch m := table.marks[lane]; {
	case e.Next == 0:
		return nil
	case e.UUID != table.UUID:
		lost = loss{Cause: "dropped and created again", From: e.First}
	case table.owned() && m.Next < e.Next:
		lost = loss{Cause: "rolled back", From: max(m.Cursor, e.First)}
	default:
		return nil
	}
	if e.Excused != 0 && e.Excused <= lost.From {
		return nil
	}
	return &lost
}

// excusing returns the entry of a table that may lack the batches from one on.
func (e entry) excusing(from uint64) entry {
	e.Excused = min(cmp.Or(e.Excused, from), from)
	return e
}

// lossAt treats a property that cannot be read as a loss that no rewind repairs.
func (v *view) lossAt(key string) (lost loss) {
	if decode(v.Properties, key, &lost) != nil {
		return loss{Cause: "changed"}
	}
	return lost
}

// reportLoss makes a change store a loss, unless the ledger has one that begins earlier.
func (c *change) reportLoss(ledger *view, name memberName, lost loss) {
	key := lossKey(c.lane, name)
	if ledger.Properties[key] == "" || lost.From < ledger.lossAt(key).From {
		c.set(map[string]string{key: encode(lost)})
	}
}

// excuseFrom makes a change note that the lane delivers all batches from one on again.
func (c *change) excuseFrom(ledger *view, from uint64) error {
	entries, err := ledger.entriesOf(c.lane)
	var excused []share
	for name, e := range entries {
		excused = append(excused, share{Name: name, entry: e.excusing(from)})
	}
	c.record(excused)
	isBeyondReach := func(key string) bool { return ledger.lossAt(key).From < from }
	c.unset(slices.DeleteFunc(ledger.keysWith(lossKey(c.lane, "")), isBeyondReach)...)
	return err
}

// LostTable summarizes the losses of one member across all lanes.
type LostTable struct {
	Name memberName
	// Cause is the cause of the loss in the first of Properties.
	Cause string
	// From lists the first batch that may be missing, for each affected lane.
	From []record.BatchID
	// Properties lists the ledger's properties that record the losses.
	Properties []string
}

// LostTables returns the members that have a loss in any lane, sorted by name.
func (v *view) LostTables() (all []LostTable) {
	keys := map[memberName][]string{}
	for _, key := range v.keysWith(lossPrefix) {
		_, name, _ := strings.Cut(strings.TrimPrefix(key, lossPrefix), ".")
		keys[memberName(name)] = append(keys[memberName(name)], key)
	}
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		lost := LostTable{Name: name, Cause: v.lossAt(keys[name][0]).Cause, Properties: keys[name]}
		for _, lane := range slices.Sorted(maps.Keys(v.marks)) {
			if key := lossKey(lane, name); v.Properties[key] != "" {
				lost.From = append(lost.From, record.BatchID{Lane: lane, Seq: v.lossAt(key).From})
			}
		}
		all = append(all, lost)
	}
	return all
}
