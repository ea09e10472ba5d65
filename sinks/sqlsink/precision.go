package sqlsink

import (
	"errors"
	"strings"

	"forebay/internal/base/setting"
	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// The values of [Target.PrecisionLoss].
const (
	precisionRound  = "round"
	precisionRefuse = "refuse"
)

func (t *Target) validatePrecisionLoss(hasSchemas bool, report setting.Report) {
	switch {
	case t.PrecisionLoss == "":
	case !hasSchemas:
		report("precisionLoss", `applies only to records with a schema, which require unwrap or fields = "registry" in the mapping: remove this setting`)
	default:
		setting.OneOf(report, "precisionLoss", t.PrecisionLoss, precisionRound, precisionRefuse)
	}
}

// isRoundable tells whether a column that is coarser than its source still means the same. A date
// does not, because it drops the time of day. Nor does a key, because distinct rows would merge.
func (c *Column) isRoundable() bool {
	return c.stored != nil && !c.Key && c.stored.Class != typed.Date
}

// mayRound tells whether the settings let a column round the values of its source.
func (l *layout) mayRound(c *Column) bool {
	return c.isRoundable() && (l.target.PrecisionLoss == precisionRound || l.warnsOfRounding())
}

// warnsOfRounding is true if the sink rounds although nobody has asked it to.
func (l *layout) warnsOfRounding() bool { return l.target.PrecisionLoss == "" && !l.target.AddColumns }

// noteRounding warns of a column that is coarser than a value. stored is that value after fit.
func (f *filler) noteRounding(column int, given, stored *Value) {
	l, c := f.layout, &f.table.Columns[column]
	if f.rounded[column] || !l.warnsOfRounding() {
		return
	}
	if l.traits.Server || fileDropsDigits(c, given, stored) {
		f.rounded[column] = true
		f.note(finding{code: notice.ValuesRounded, column: c.Name})
	}
}

// fileDropsDigits compares a value with what a file database stores. SQLite ignores most declared
// precisions, so a column such as DECIMAL(10,2) may well keep four decimal places.
func fileDropsDigits(c *Column, given, stored *Value) bool {
	class := c.StoredType().Class
	if !class.IsTemporal() {
		return typed.Rounds(&Type{Class: Float}, &c.Rules, given)
	}
	finest := &Type{Class: class, Places: 6, AnyYear: true}
	before, after := *given, *stored
	comparable := typed.Convert(finest, &c.Rules, &before) == nil && typed.Convert(finest, &c.Rules, &after) == nil
	return !comparable || before.Int != after.Int
}

// dropsDigits tells whether a column of any type would round a value that fits it.
func (l *layout) dropsDigits(c *Column, v *Value) bool {
	return l.rounds(c, v) || l.roundsWithoutWidening(c, v)
}

// roundsWithoutWidening tells whether a server drops digits of a value in a column that addColumns
// does not widen for that value: an array, an interval, or a float with a fixed number of places. Such
// a value is refused only if the settings say so.
func (l *layout) roundsWithoutWidening(c *Column, v *Value) bool {
	switch t := c.StoredType(); {
	case !l.traits.Server:
		return false
	case t.Element != nil && v.Class == JSON:
		_, err := jsonscan.Walk(v.Bytes, roundedElementFinder{l, &Column{Type: *t.Element, Rules: c.Rules}})
		return errors.Is(err, errWouldChange)
	case t.Base == "interval" && t.Places < 6:
		fits := func(places int) bool {
			return typed.Convert(&Type{Class: typed.Interval, Places: places, Exact: true}, &c.Rules, new(*v)) == nil
		}
		return fits(6) && !fits(t.Places)
	case t.Class == Float && strings.Contains(t.SQL, ","):
		digits, places := typed.Arguments(t.SQL, 0)
		return typed.Rounds(&Type{Class: Decimal, Digits: digits, Places: places}, &c.Rules, v)
	}
	return false
}

// roundedElementFinder ends its walk with errWouldChange at a value that element would round.
type roundedElementFinder struct {
	layout  *layout
	element *Column
}

// Visit implements [jsonscan.Visitor].
func (r roundedElementFinder) Visit(_ []byte, v Value, _ int) error {
	if v.IsNil() || v.Class == JSON {
		return nil
	}
	rounds, _ := r.layout.fitSource(r.element, new(v)) // the whole array has already been accepted
	if rounds || r.layout.roundsWithoutWidening(r.element, &v) {
		return errWouldChange
	}
	return nil
}

// coarseReason explains why a column refuses a value that it would have to round.
func (l *layout) coarseReason(c *Column) error {
	switch {
	case c.Key:
		return errors.New("rounding would change the key, so rows could merge")
	case c.isRoundable() && l.target.PrecisionLoss == "":
		return errors.New(`cannot store the source value unless precisionLoss = "round"`)
	}
	return errCannotHold
}
