package planning

import (
	"testing"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// asGiven is a dialect that converts nothing.
type asGiven struct{ sqlmodel.Dialect }

func (asGiven) Fit(*sqlmodel.Column, *typed.Value) error { return nil }

func TestDialectOf03GetsTheClassesOf03(t *testing.T) {
	l := &sqlmodel.Layout{Dialect: asGiven{}}
	for digits, want := range map[string]typed.Class{"1.5": typed.Float, "1.123456789012345678": typed.Text} {
		v := typed.Value{Class: typed.Decimal, Bytes: []byte(digits)}
		if err := Fit(l, &sqlmodel.Column{}, &v); err != nil || v.Class != want || string(v.AppendText(nil)) != digits {
			t.Errorf("%s: got %+v, %v", digits, v, err)
		}
	}
}
