package rehearsal

import (
	"iter"
	"slices"
	"strings"

	"forebay/internal/readback"
)

// table has the rows that the sink would write to one table, and the stored rows that may match them.
type table struct {
	name string
	rows []*row
	readback.Found
}

// row is a row that the sink would write.
type row struct {
	*readback.RowView
	from *sampled
	// stored is nil if the row has no partner. isReplaced is true if a later record of the same partition
	// has the same key.
	stored     *storedRow
	isReplaced bool
	// suspicion is nil unless the row seems to differ.
	suspicion *suspicion
}

// storedRow gives access to a stored row's values by their columns.
type storedRow struct {
	*readback.RowView
	values map[string]readback.Value
}

func newStoredRow(view *readback.RowView) *storedRow {
	s := &storedRow{RowView: view, values: make(map[string]readback.Value, len(view.Values))}
	for _, v := range view.Values {
		s.values[v.Column] = v
	}
	return s
}

func (t *table) views() (views []*readback.RowView) {
	for _, r := range t.rows {
		views = append(views, r.RowView)
	}
	return views
}

func hasKey(r *readback.RowView) bool { return r.Key != readback.Key{} }

// pair gives each row its partner, by key where both have one, and otherwise by content.
func (t *table) pair() {
	byKey, byDigest := map[readback.Key]*storedRow{}, map[uint64]*storedRow{}
	var keyless []*storedRow
	for i := range t.Rows {
		if s := newStoredRow(&t.Rows[i]); !hasKey(s.RowView) {
			keyless = append(keyless, s)
		} else if byKey[s.Key] == nil {
			byKey[s.Key], byDigest[s.Key.Digest] = s, s
		}
	}
	type keyInPartition struct {
		readback.Key
		partition
	}
	seen := map[keyInPartition]bool{}
	var unpaired []*row
	for _, r := range slices.Backward(t.rows) {
		if hasKey(r.RowView) {
			at := keyInPartition{r.Key, r.from.partition()}
			r.isReplaced = t.IsMutable && seen[at]
			seen[at] = seen[at] || r.from.view.Refused == nil
			if r.stored = byKey[r.Key]; r.stored == nil { // the key's collation may accept another spelling
				r.stored = byDigest[r.Key.Digest]
			}
		}
		if r.stored == nil && r.from.view.Refused == nil {
			unpaired = append(unpaired, r)
		}
	}
	if len(keyless) > 0 {
		pairByContent(unpaired, keyless)
	}
}

// mismatch is a column in which a stored row differs.
type mismatch struct{ sink, stored readback.Value }

// mismatches yields the compared columns in which two rows differ. A missing column counts as NULL.
func mismatches(r *readback.RowView, s *storedRow) iter.Seq[mismatch] {
	return func(yield func(mismatch) bool) {
		for _, v := range r.Values {
			if stored := s.values[v.Column]; !v.Open && v.Digest != stored.Digest && !yield(mismatch{v, stored}) {
				return
			}
		}
		for i := 0; i < len(s.Values) && r.Flags&readback.Whole != 0; i++ {
			stored := s.Values[i]
			if _, has := valueOf(r, stored.Column); !has && stored.Digest != 0 && !yield(mismatch{readback.Value{Column: stored.Column}, stored}) {
				return
			}
		}
	}
}

func valueOf(r *readback.RowView, column string) (_ readback.Value, has bool) {
	if i := slices.IndexFunc(r.Values, func(v readback.Value) bool { return v.Column == column }); i >= 0 {
		return r.Values[i], true
	}
	return readback.Value{}, false
}

func isFilled(v readback.Value) bool { return !v.Open && v.Digest != 0 }

// equals is false for a row without values, which would otherwise equal any row.
func equals(r *readback.RowView, s *storedRow) bool {
	for range mismatches(r, s) {
		return false
	}
	return slices.ContainsFunc(r.Values, isFilled)
}

// pairByContent first pairs equal rows. It then pairs the others by the columns that identify a row.
func pairByContent(rows []*row, stored []*storedRow) {
	c := newContents(rows, stored)
	taken := map[uint64]bool{}
	for _, r := range rows {
		if i := slices.IndexFunc(stored, func(s *storedRow) bool { return equals(r.RowView, s) }); i >= 0 {
			r.stored = stored[i]
			taken[c.signature(r.stored.Values)] = true
		}
	}
	proposed := map[*row]proposal{}
	suitors, patterns := map[*storedRow]map[uint64]bool{}, map[string]int{}
	for _, r := range rows {
		if p, ok := c.propose(r, taken); ok && r.stored == nil {
			proposed[r] = p
			patterns[p.pattern]++
			if suitors[p.stored] == nil {
				suitors[p.stored] = map[uint64]bool{}
			}
			suitors[p.stored][c.signature(r.Values)] = true
		}
	}
	// A few agreeing columns can be a coincidence, unless most records differ in the same way.
	const leastRows = 3
	most := max(len(rows), min(len(stored), leastRows))
	for r, p := range proposed {
		isSystematic := 2*patterns[p.pattern] >= most
		if len(suitors[p.stored]) == 1 && (p.agreeing >= p.differing || isSystematic) {
			r.stored = p.stored
		}
	}
}

// contents indexes stored rows by the columns that identify them.
type contents struct {
	// compared has the columns that the sink fills in some row.
	compared map[string]bool
	// identifying has the columns in which no two rows share a value, on either side.
	identifying map[string]map[uint64]*storedRow
}

func newContents(rows []*row, stored []*storedRow) *contents {
	c := &contents{compared: map[string]bool{}, identifying: map[string]map[uint64]*storedRow{}}
	for _, r := range rows {
		for _, v := range r.Values {
			if isFilled(v) {
				c.compared[v.Column] = true
				c.identifying[v.Column] = map[uint64]*storedRow{}
			}
		}
	}
	owners := map[readback.Value]uint64{}
	for _, r := range rows {
		c.dropShared(owners, r.Values)
	}
	clear(owners)
	for _, s := range stored {
		c.dropShared(owners, s.Values)
		for _, v := range s.Values {
			if index := c.identifying[v.Column]; index != nil && v.Digest != 0 {
				index[v.Digest] = s
			}
		}
	}
	return c
}

// dropShared drops the columns in which a row has the value of an earlier row. Copies of one row do not
// count, because a connector can deliver a record twice. owners has the signature for each value so far.
func (c *contents) dropShared(owners map[readback.Value]uint64, values []readback.Value) {
	signature := c.signature(values)
	for _, v := range values {
		if c.identifying[v.Column] == nil || !isFilled(v) {
			continue
		}
		value := readback.Value{Column: v.Column, Digest: v.Digest}
		if owner, isTaken := owners[value]; isTaken && owner != signature {
			delete(c.identifying, v.Column)
		}
		owners[value] = signature
	}
}

func (c *contents) signature(values []readback.Value) (sum uint64) {
	var d readback.Digest
	for _, v := range values {
		if c.compared[v.Column] && isFilled(v) {
			d.Bytes(0, []byte(v.Column))
			d.Number(0, v.Digest)
			sum += d.Take()
		}
	}
	return sum
}

// proposal is a possible partner of a row.
type proposal struct {
	stored              *storedRow
	agreeing, differing int
	// pattern lists the differing columns.
	pattern string
}

// propose returns the stored row that agrees best with a row, among those with one of its identifying
// values. ok is false if there is none, or a tie.
func (c *contents) propose(r *row, taken map[uint64]bool) (best proposal, ok bool) {
	for _, v := range r.Values {
		s := c.identifying[v.Column][v.Digest]
		if v.Open || s == nil || s == best.stored || taken[c.signature(s.Values)] {
			continue
		}
		if p := proposalOf(r, s); p.agreeing > best.agreeing {
			best, ok = p, true
		} else if p.agreeing == best.agreeing {
			ok = false
		}
	}
	return best, ok
}

func proposalOf(r *row, s *storedRow) proposal {
	p := proposal{stored: s}
	for _, v := range r.Values {
		if isFilled(v) && v.Digest == s.values[v.Column].Digest {
			p.agreeing++
		}
	}
	var columns []string
	for m := range mismatches(r.RowView, s) {
		columns = append(columns, m.sink.Column)
	}
	p.differing, p.pattern = len(columns), strings.Join(columns, "\x00")
	return p
}
