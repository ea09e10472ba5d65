package sqlsink

import (
	"errors"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// A rewind redelivers old rows to a table that already contains the latest row for each of their
// keys. gateway/internal/recovery/rewind/DESIGN.md explains which of the old rows are written.

// errSuperseded ends a pass, so that the next one writes refused rows without their outdated values.
var errSuperseded = errors.New("the table rejected values that later records overwrite")

// addRewound adds the rows of a redelivered record, except those that later records make
// unnecessary.
func (p *pass) addRewound(f *planning.Filler, rows []sinks.Row) {
	t := f.Table()
	rec := rows[0].Record
	trims := p.trimmed[record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}]
	var needed []sinks.Row
	var kept []uint64
	isAnySuperseded, areAllReplaced := false, true
	for i := range rows {
		later := p.batch.Superseded(i)
		if later.Whole {
			// Rows of other tables may depend on this row until the later record arrives.
			isDispensable := trims || p.layout.Deletes(&rows[i]) || !sqlmodel.HasDependents(t.Stored)
			if isDispensable {
				continue
			}
		}
		needed = append(needed, rows[i])
		if trims {
			kept = append(kept, later.Columns)
		}
		isAnySuperseded = isAnySuperseded || later != record.Superseded{}
		areAllReplaced = areAllReplaced && later.Whole
	}
	if len(needed) == 0 {
		return
	}
	p.filling.AddKeeping(f, needed, kept)
	switch last := &p.filling.Rows[len(p.filling.Rows)-1]; {
	case areAllReplaced:
		sqlmodel.InfoOf(last).Staleness = sqlmodel.WhollyStale
	case isAnySuperseded && !trims:
		sqlmodel.InfoOf(last).Staleness = sqlmodel.PartlyStale
	}
}

// toleratesRefusal reports whether a refused row is stale, in which case its record is not refused.
// If the row is only partly stale, the pass must be repeated without the outdated values.
func (p *pass) toleratesRefusal(row *Row) bool {
	if sqlmodel.InfoOf(row).Staleness == sqlmodel.PartlyStale {
		if p.trimmed == nil {
			p.trimmed = map[record.RecordID]bool{}
		}
		p.trimmed[sqlmodel.InfoOf(row).ID] = true
		p.mustRepeat = true
	}
	return sqlmodel.InfoOf(row).Staleness != sqlmodel.Current
}
