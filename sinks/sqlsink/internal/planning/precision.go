package planning

import (
	"errors"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// isRoundable reports whether a value keeps its meaning in a column that is less precise than its
// source. That is not so for a date, which drops the time of day, or for a key, where distinct rows
// would merge.
func isRoundable(c *sqlmodel.Column) bool {
	return sqlmodel.StoredOf(c) != nil && !c.Key && sqlmodel.StoredOf(c).Class != typed.Date
}

// mayRound reports whether the settings let a column round the values of its source.
func mayRound(l *sqlmodel.Layout, c *sqlmodel.Column) bool {
	return isRoundable(c) && (l.Target.PrecisionLoss == sqlmodel.PrecisionRound || warnsOfRounding(l))
}

// warnsOfRounding reports whether the sink rounds by default, without a setting that asks for it.
func warnsOfRounding(l *sqlmodel.Layout) bool {
	return l.Target.PrecisionLoss == "" && !l.Target.AddColumns
}

// noteRounding warns of a column that is less precise than a value. stored is the converted value.
func (f *Filler) noteRounding(column int, given, stored *typed.Value) {
	l, c := f.layout, &f.table.Columns[column]
	if f.rounded[column] || !warnsOfRounding(l) {
		return
	}
	if l.Traits.Server || fileDropsDigits(c, given, stored) {
		f.rounded[column] = true
		f.note(Finding{Code: notice.ValuesRounded, Column: c.Name})
	}
}

// fileDropsDigits reports whether SQLite stores a value with fewer digits. SQLite ignores most
// declared precisions, so a column such as DECIMAL(10,2) can keep four decimal places.
func fileDropsDigits(c *sqlmodel.Column, given, stored *typed.Value) bool {
	class := c.StoredType().Class
	if !class.IsTemporal() {
		return typed.Rounds(&typed.Type{Class: typed.Float}, &c.Rules, given)
	}
	finest := &typed.Type{Class: class, Places: 6, AnyYear: true}
	before, after := *given, *stored
	comparable := typed.Convert(finest, &c.Rules, &before) == nil && typed.Convert(finest, &c.Rules, &after) == nil
	return !comparable || before.Int != after.Int
}

// dropsDigits reports whether a column of any type would round a value that fits it.
func dropsDigits(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value) bool {
	return wouldRound(l, c, v) || roundsWithoutWidening(l, c, v)
}

// roundsWithoutWidening reports whether a server drops digits of a value in a column that addColumns
// does not widen for that value: an array, an interval, or a float with a fixed number of places. Such
// a value is refused only if the settings say so.
func roundsWithoutWidening(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value) bool {
	switch t := c.StoredType(); {
	case !l.Traits.Server:
		return false
	case t.Element != nil && v.Class == typed.JSON:
		_, err := jsonscan.Walk(v.Bytes, roundedElementFinder{l, &sqlmodel.Column{Type: *t.Element, Rules: c.Rules}})
		return errors.Is(err, errWouldChange)
	case t.Base == "interval" && t.Places < 6:
		fits := func(places int) bool {
			return typed.Convert(&typed.Type{Class: typed.Interval, Places: places, Exact: true}, &c.Rules, new(*v)) == nil
		}
		return fits(6) && !fits(t.Places)
	case t.Class == typed.Float && strings.Contains(t.SQL, ","):
		digits, places := typed.Arguments(t.SQL, 0)
		return typed.Rounds(&typed.Type{Class: typed.Decimal, Digits: digits, Places: places}, &c.Rules, v)
	}
	return false
}

// roundedElementFinder ends its walk with errWouldChange at a value that element would round.
type roundedElementFinder struct {
	layout  *sqlmodel.Layout
	element *sqlmodel.Column
}

// Visit implements [jsonscan.Visitor].
func (r roundedElementFinder) Visit(_ []byte, v typed.Value, _ int) error {
	if v.IsNil() || v.Class == typed.JSON {
		return nil
	}
	rounds, _ := fitSource(r.layout, r.element, new(v)) // the whole array has already been accepted
	if rounds || roundsWithoutWidening(r.layout, r.element, &v) {
		return errWouldChange
	}
	return nil
}

// coarseReason explains why a column refuses a value that it would have to round.
func coarseReason(l *sqlmodel.Layout, c *sqlmodel.Column) error {
	switch {
	case c.Key:
		return errors.New("rounding would change the key, so rows could merge")
	case isRoundable(c) && l.Target.PrecisionLoss == "":
		return errors.New(`cannot store the source value unless precisionLoss = "round"`)
	}
	return errCannotHold
}
