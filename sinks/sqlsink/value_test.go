package sqlsink

import "testing"

// asGiven is a dialect that converts nothing.
type asGiven struct{ Dialect }

func (asGiven) Fit(*Column, *Value) error { return nil }

func TestDialectOf03GetsTheClassesOf03(t *testing.T) {
	l := &layout{dialect: asGiven{}}
	for digits, want := range map[string]Class{"1.5": Float, "1.123456789012345678": Text} {
		v := Value{Class: Decimal, Bytes: []byte(digits)}
		if err := l.fit(&Column{}, &v); err != nil || v.Class != want || string(v.AppendText(nil)) != digits {
			t.Errorf("%s: got %+v, %v", digits, v, err)
		}
	}
}
