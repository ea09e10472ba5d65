package textform

import "forebay/internal/typed"

// Rounds tells whether the stated type drops digits of a value that it takes.
func (c *Column) Rounds(v *typed.Value) bool { return c.Stated && typed.Rounds(&c.typ, &c.Rules, v) }

// Checker implements rest.Checker for the columns of CSV.
type Checker []Column

// MayRound implements rest.Checker.
func (c Checker) MayRound(column int) bool {
	return c[column].Class == typed.Float || c[column].Class.IsTemporal()
}

// Rounds implements rest.Checker.
func (c Checker) Rounds(column int, v *typed.Value) bool { return c[column].Rounds(v) }

// Fit implements rest.Checker.
func (c Checker) Fit(column int, v *typed.Value) (held typed.Value, whole bool) {
	converted := *v
	if c[column].Convert(&converted) != nil {
		return typed.Value{}, false
	}
	return *v, !c.Rounds(column, v)
}
