package mysql

import (
	"cmp"
	"fmt"
	"math/big"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/internal/aggregate"
	"forebay/sinks/sqlsink"
)

// total combines the values of one accumulated column, for one statement. It counts exact numbers
// in units of the column's last place.
type total struct {
	*sqlsink.Column
	function aggregate.Function
	// lowest and highest are the range of an exact type.
	lowest, highest big.Int
	// positive and negative are the sums of the values with that sign, over all keys. Only the
	// server knows which keys are equal.
	positive, negative big.Int
}

// newTotal returns nil if the column's values cannot be combined. A sum of floats cannot, because
// each addition rounds.
func newTotal(c *sqlsink.Column) *total {
	update := strings.ToLower(strings.Join(strings.Fields(c.Update), ""))
	name := strings.ToLower(c.Name)
	t := &total{Column: c, function: aggregate.Of(update, name, quote(name))}
	if t.function == aggregate.None {
		return nil
	}
	one := big.NewInt(1)
	var limit big.Int
	switch {
	case c.Class == typed.Decimal:
		limit.Exp(big.NewInt(10), big.NewInt(int64(c.Digits)), nil)
		if !strings.Contains(c.SQL, "unsigned") {
			t.lowest.Sub(one, &limit)
		}
	case isInteger(c) && c.Unsigned:
		limit.Lsh(one, uint(cmp.Or(c.Bits, 64)))
	case isInteger(c):
		limit.Lsh(one, uint(cmp.Or(c.Bits, 64)-1))
		t.lowest.Neg(&limit)
	case t.function != aggregate.Sum && (c.Class == typed.Float || c.Class.IsTemporal()):
		return t
	default:
		return nil
	}
	t.highest.Sub(&limit, one)
	return t
}

// combine returns the aggregate of column i. ok is false if the server must judge some value.
func (t *total) combine(rows []*sqlsink.Row, i int) (v sqlsink.Value, ok bool) {
	if t.Class != typed.Int && t.Class != typed.Decimal {
		return t.extreme(rows, i)
	}
	var result, n big.Int
	for at, row := range rows {
		if !t.parse(&n, &row.Values[i]) {
			return v, false
		}
		switch {
		case t.function == aggregate.Sum && n.Sign() < 0:
			result.Add(&result, &n)
			t.negative.Add(&t.negative, &n)
		case t.function == aggregate.Sum:
			result.Add(&result, &n)
			t.positive.Add(&t.positive, &n)
		case at == 0 || t.prefers(n.Cmp(&result)):
			result.Set(&n)
		}
	}
	return sqlsink.Value{Class: typed.Decimal, Bytes: []byte(t.literal(&result))}, t.holds(&result)
}

// extreme is combine for times and floats. The server's rounding keeps their order.
func (t *total) extreme(rows []*sqlsink.Row, i int) (best sqlsink.Value, ok bool) {
	best = rows[0].Values[i]
	for _, row := range rows {
		v := &row.Values[i]
		if !surelyFits(t.Column, v) {
			return best, false
		}
		order := cmp.Compare(v.Int, best.Int)
		if t.Class == typed.Float {
			order = cmp.Compare(v.Float, best.Float)
		}
		if t.prefers(order) {
			best = *v
		}
	}
	return best, true
}

// prefers tells whether a value replaces the extreme to which it compares like this.
func (t *total) prefers(order int) bool {
	return (t.function == aggregate.Max && order > 0) || (t.function == aggregate.Min && order < 0)
}

// parse sets n to what the column would store of v, and tells whether that is certain. The server
// rounds each value half away from zero, before the expression sees it.
func (t *total) parse(n *big.Int, v *sqlsink.Value) bool {
	if v.Class == typed.Int && t.Places == 0 {
		n.SetInt64(v.Int)
		return t.holds(n)
	}
	text := string(v.Bytes)
	if v.Class != typed.Decimal || len(text) > maxDigits || strings.ContainsAny(text, "eE") {
		return false
	}
	whole, fraction, _ := strings.Cut(strings.TrimLeft(text, "+-"), ".")
	fraction += strings.Repeat("0", t.Places+1)
	if _, ok := n.SetString("0"+whole+fraction[:t.Places], 10); !ok {
		return false
	}
	if fraction[t.Places] >= '5' {
		n.Add(n, big.NewInt(1))
	}
	if !isNegative(v) {
		return t.holds(n)
	}
	n.Neg(n)
	return t.holds(n) && t.lowest.Sign() < 0 // an unsigned column refuses -0.001 too
}

func (t *total) holds(n *big.Int) bool { return n.Cmp(&t.lowest) >= 0 && n.Cmp(&t.highest) <= 0 }

func (t *total) literal(n *big.Int) string {
	if t.Places == 0 {
		return n.String()
	}
	digits := fmt.Sprintf("%.*d", t.Places+1, n)
	point := len(digits) - t.Places
	return digits[:point] + "." + digits[point:]
}

// hasBothSigns tells whether a sum could leave the column's range and return. Otherwise an
// overflow shows in the result, and the server refuses that.
func (t *total) hasBothSigns() bool { return t.positive.Sign() != 0 && t.negative.Sign() != 0 }

// headroom returns the condition that no order of the values makes a stored total overflow. ok is
// false if the total of a new row could overflow.
func (t *total) headroom() (condition string, ok bool) {
	from := new(big.Int).Sub(&t.lowest, &t.negative)
	to := new(big.Int).Sub(&t.highest, &t.positive)
	condition = fmt.Sprintf("(%[1]s IS NULL OR %[1]s >= %[2]s AND %[1]s <= %[3]s)", quote(t.Name), t.literal(from), t.literal(to))
	return condition, t.holds(&t.negative) && t.holds(&t.positive)
}
