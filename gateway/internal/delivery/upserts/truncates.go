package upserts

import "forebay/internal/readback"

// truncates has the last truncate that deletes the rows of each table. Only a topic with one
// partition can truncate a table, so all of a table's truncates are in one lane.
type truncates map[readback.TableID]item

// note takes a truncate. One that only marks the rows replaces none of their values.
func (all truncates) note(it item) {
	table := *readback.TableOf(&it.Write)
	if last, known := all[table]; it.Is(readback.Deletes) && (!known || last.compare(it.Place) < 0) {
		all[table] = it
	}
}

// erases reports whether a truncate follows a write.
func (all truncates) erases(it *item) bool {
	last, known := all[*readback.TableOf(&it.Write)]
	return known && last.Lane == it.Lane && it.compare(last.Place) < 0
}

// empties reports whether the range has a truncate that deletes a stored row.
func (all truncates) empties(row *item) bool {
	last, known := all[*readback.TableOf(&row.Write)]
	return known && last.role != Earlier
}

// judgeEmptied takes a stored row that a truncate in the range deletes, after all writes of its
// key. foreign is as in [readback.KeyedRow].
func (r *rowHistory) judgeEmptied(row item, foreign string, isTruncated bool, found *Findings) {
	isRewritten := r.inRange > 0 || r.hasLater
	switch {
	case isRewritten && foreign != "":
		found.Erased.Add(1, "column "+foreign+" of "+row.note)
	case !isRewritten && isTruncated:
		found.Truncated.Add(1, row.note)
	case !isRewritten:
		found.Erased.Add(1, row.note)
	}
}
