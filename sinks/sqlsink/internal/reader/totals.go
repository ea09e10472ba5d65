package reader

import (
	"math"
	"strconv"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/sinks/internal/aggregate"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// functionOf returns what an update expression computes for its column, or 0 if that is unknown.
func functionOf(l *sqlmodel.Layout, column, update string) readback.Function {
	update = strings.ToLower(strings.Join(strings.Fields(update), ""))
	if !l.Traits.Server { // SQLite's names
		update = strings.NewReplacer("max(", "greatest(", "min(", "least(").Replace(update)
	}
	name := strings.ToLower(column)
	spellings := []string{name, l.Dialect.Quote(name)}
	for _, spelling := range spellings {
		if update == spelling+"+1" || update == "1+"+spelling {
			return readback.Increment
		}
	}
	return map[aggregate.Function]readback.Function{
		aggregate.Sum: readback.Sum, aggregate.Min: readback.Min, aggregate.Max: readback.Max,
	}[aggregate.Of(update, spellings...)]
}

func hasKnownTotal(l *sqlmodel.Layout) bool {
	for column, update := range l.Target.Update {
		if functionOf(l, column, update) != 0 {
			return true
		}
	}
	return false
}

// unknownTotals is the reason in [readback.Traits.Unproved] for totals that an audit cannot compute.
const unknownTotals = "totals that cannot be computed"

// findTotals classifies the accumulated columns of a table.
func (r *tableSet) findTotals(t *readTable) {
	if t.Mode != sqlmodel.Accumulate {
		return
	}
	t.functions = make([]readback.Function, len(t.Columns))
	for i, c := range t.Columns {
		if c.Update == "" {
			continue
		}
		t.functions[i] = functionOf(r.layout, c.Name, c.Update)
		if t.functions[i] == 0 {
			r.note("Column %q was not compared, because its update expression is not a sum, a count, a minimum or a maximum.", c.Name)
			r.noteUnverified(unknownTotals)
		}
	}
}

// isTotal reports whether an audit computes a column as a total. In a table that does not exist, all
// columns are cells.
func (t *readTable) isTotal(column int) bool { return t.functions != nil && t.functions[column] != 0 }

// amountsOf returns what a write contributes to each total. The values must already be reduced.
func (r *keyReader) amountsOf(t *readTable, values []typed.Value) (amounts []readback.Amount) {
	for i, function := range t.functions {
		if function == 0 {
			continue
		}
		how := &t.comparisons[i]
		v := values[i]
		amount := readback.Amount{Function: function, Number: how.numberOf(v)}
		adds := function == readback.Sum || function == readback.Increment
		if adds && v.Class.IsTemporal() {
			amount.Number = ""
		}
		if amount.Number == "" {
			r.note("Column %q was not compared for some keys, because it accumulates values that are not finite numbers or times.", t.Columns[i].Name)
			r.noteUnverified(unknownTotals)
		}
		if v.Class == typed.Float && function == readback.Sum {
			amount.FloatBits = how.floatBits()
			t.hasFloatSum = true
		}
		amounts = append(amounts, amount)
	}
	return amounts
}

// totalsOf returns the totals in a stored row. The values must already be reduced.
func (t *readTable) totalsOf(values []typed.Value) (totals []string) {
	for i := range t.functions {
		if t.isTotal(i) {
			totals = append(totals, t.comparisons[i].numberOf(values[i]))
		}
	}
	return totals
}

func (c *Comparison) floatBits() uint8 {
	if c.Single {
		return 32
	}
	return 64
}

// numberOf returns a decimal number that sorts like the value, or "" if the value is not a finite
// number or a time, or cannot be compared.
func (c *Comparison) numberOf(v typed.Value) string {
	if c.opaque {
		return ""
	}
	switch {
	case v.Class == typed.Int, v.Class.IsTemporal():
		return strconv.FormatInt(v.Int, 10)
	case v.Class == typed.Decimal:
		return c.exactNumber(string(v.Bytes))
	case v.Class == typed.Float && !math.IsNaN(v.Float) && !math.IsInf(v.Float, 0):
		if c.Single {
			v.Float = float64(float32(v.Float))
		}
		return strconv.FormatFloat(v.Float, 'g', -1, 64)
	}
	return ""
}
