package iceberg

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/notice"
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

// noteLosses keeps one notice for each table that has a loss in any lane.
func (s *TableSet) noteLosses(ledger *view) {
	keys := map[memberName][]string{}
	for _, key := range ledger.keysWith(lossPrefix) {
		_, name, _ := strings.Cut(strings.TrimPrefix(key, lossPrefix), ".")
		keys[memberName(name)] = append(keys[memberName(name)], key)
	}
	var losses []notice.Notice
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		var batches []string
		for _, lane := range slices.Sorted(maps.Keys(ledger.marks)) {
			if key := lossKey(lane, name); ledger.Properties[key] != "" {
				batches = append(batches, record.BatchID{Lane: lane, Seq: ledger.lossAt(key).From}.String())
			}
		}
		table := s.catalogName(name).String()
		losses = append(losses, notice.Notice{
			Code: notice.TableLost, Subject: notice.Subject{Table: table},
			Message: fmt.Sprintf("table %s was %s, so it may be missing rows from batch %s onward", table, ledger.lossAt(keys[name][0]).Cause, strings.Join(batches, ",")),
			Next: fmt.Sprintf("To restore them, rewind the sink at least that far, or backfill it with --from oldest. "+
				"To accept the loss, unset these properties of table %s: %s", s.ledger.name, strings.Join(keys[name], ", ")),
		})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.losses = losses
}
