package audit

import (
	"math"
	"math/big"
	"slices"

	"forebay/internal/readback"
)

// maxStates bounds the combinations of deliveries during the scan that are tried for one key.
const maxStates = 4096

// totalsFold computes the running totals of one key. Like [fold], it shares no code with the sinks.
type totalsFold struct {
	// settled has the changes that the row must include.
	settled totals
	// pending has the changes that were delivered during the scan, by sequence.
	pending []*pendingTotals
	// firsts has the first change of each sequence. One of them has created the row.
	firsts []*change
}

// pendingTotals lists what one sequence may have added to the settled totals.
type pendingTotals struct {
	sequence uint32
	// steps has the cumulative totals after each delivery. It is nil if there are too many.
	steps []totals
	last  *change
}

func (f *totalsFold) add(c *change) {
	if !slices.ContainsFunc(f.firsts, func(first *change) bool { return first.sequence() == c.sequence() }) {
		f.firsts = append(f.firsts, c)
	}
	own := totalsOf(c.Amounts)
	if !c.later || c.certain {
		f.settled = f.settled.plus(own)
		return
	}
	i := slices.IndexFunc(f.pending, func(p *pendingTotals) bool { return p.sequence == c.sequence() })
	if i < 0 {
		f.pending = append(f.pending, &pendingTotals{sequence: c.sequence(), steps: []totals{own}, last: c})
		return
	}
	switch p, n := f.pending[i], len(f.pending[i].steps); {
	case n == 0:
	case c.batch.Seq > 0 && c.batch == p.last.batch: // a batch is committed as a whole
		p.steps[n-1] = p.steps[n-1].plus(own)
	case n == maxStates:
		p.steps = nil
	default:
		p.steps, p.last = append(p.steps, p.steps[n-1].plus(own)), c
	}
}

// compare needs a settled change. row is nil if none was found.
func (f *totalsFold) compare(row *storedRow) outcome {
	if row == nil {
		return rowAbsent
	}
	hasCellsOf := func(c *change) bool {
		for i, cell := range c.Cells {
			if !row.matches(i, cell) {
				return false
			}
		}
		return true
	}
	if !slices.ContainsFunc(f.firsts, hasCellsOf) {
		return rowChanged
	}
	states := []totals{f.settled}
	for _, p := range f.pending {
		if p.steps == nil || len(states)*(1+len(p.steps)) > maxStates {
			return raced
		}
		for _, state := range slices.Clone(states) {
			for _, step := range p.steps {
				states = append(states, state.plus(step))
			}
		}
	}
	best := rowChanged
	for _, state := range states {
		best = min(best, state.compare(row.totals))
	}
	return best
}

// totals has one item for each accumulated column. It is nil before the first change.
type totals []total

// total is never changed, so totals can share their numbers.
type total struct {
	function  readback.Function
	floatBits uint8
	// value is nil if the total cannot be computed. For an increment, it is the first amount.
	value *big.Rat
	count int64
	// magnitude is the sum of the amounts' absolute values, which bounds the error of a float sum.
	magnitude float64
	// varies is true if the result of an increment depends on which change came first.
	varies bool
}

func totalsOf(amounts []readback.Amount) totals {
	all := make(totals, len(amounts))
	for i, a := range amounts {
		all[i] = total{function: a.Function, floatBits: a.FloatBits, count: 1}
		if value, ok := new(big.Rat).SetString(a.Number); ok {
			all[i].value = value
		}
		if all[i].value != nil {
			size, _ := all[i].value.Float64()
			all[i].magnitude = math.Abs(size)
		}
	}
	return all
}

func (t totals) plus(other totals) totals {
	if t == nil {
		return other
	}
	sum := make(totals, min(len(t), len(other)))
	for i := range sum {
		sum[i] = t[i].plus(other[i])
	}
	return sum
}

func (t total) plus(other total) total {
	t.count += other.count
	t.magnitude += other.magnitude
	t.floatBits = max(t.floatBits, other.floatBits)
	if t.value == nil || other.value == nil {
		t.value = nil
		return t
	}
	switch t.function {
	case readback.Sum:
		t.value = new(big.Rat).Add(t.value, other.value)
	case readback.Increment:
		t.varies = t.varies || other.varies || t.value.Cmp(other.value) != 0
	case readback.Min, readback.Max:
		if isLower := other.value.Cmp(t.value) < 0; isLower == (t.function == readback.Min) {
			t.value = other.value
		}
	}
	return t
}

func (t totals) compare(stored []string) outcome {
	worst := same
	for i := range t {
		switch {
		case t[i].value == nil: // the reader reports that
		case i < len(stored) && t[i].matches(stored[i]):
		case t[i].varies:
			worst = max(worst, raced)
		default:
			return rowChanged
		}
	}
	return worst
}

func (t total) matches(text string) bool {
	difference, ok := new(big.Rat).SetString(text)
	if !ok {
		return false
	}
	difference.Sub(difference, t.value)
	if t.function == readback.Increment {
		difference.Sub(difference, big.NewRat(t.count-1, 1))
	}
	if t.function != readback.Sum || t.floatBits == 0 {
		return difference.Sign() == 0
	}
	// In any order, each addition is off by at most one unit in the last place of the magnitude.
	epsilon := 0x1p-52
	if t.floatBits == 32 {
		epsilon = 0x1p-23
	}
	distance, _ := difference.Float64()
	return math.Abs(distance) <= float64(t.count)*epsilon*t.magnitude
}
