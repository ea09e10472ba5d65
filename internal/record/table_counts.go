package record

import "context"

// TableCount counts the records that a sink with several tables has sent to one of them. It leaves out
// the records that the mapping omits.
type TableCount struct {
	Table            string
	Written, Refused int64
	// CutAt is the time at which the newest batch with such a record was cut, in Unix milliseconds.
	// Only [TableTotals] sets it.
	CutAt int64
}

// NoteTables reports the counts of a whole attempt, if ctx has a Tally. Call it before settle.
func NoteTables(ctx context.Context, counts []TableCount) {
	if t, ok := ctx.Value(tallyKey{}).(*Tally); ok {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.tables = counts
	}
}

// Tables returns the counts of the last call of [NoteTables]. The caller must not change them.
func (t *Tally) Tables() []TableCount {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.tables
}
