package colkind

import "testing"

// Column comments and other modules contain these names, so they must never change.
func TestTheReleasedNamesHaveTheirKinds(t *testing.T) {
	released := map[string]Kind{
		"": Unknown, "geometry": Unknown, "any": Any, "bool": Bool, "int32": Int32, "int": Int, "uint64": Uint, "float": Float,
		"decimal": Decimal, "decimal(12,2)": SizedDecimal, "string": String, "uuid": UUID, "bytes": Bytes, "json": JSON,
		"date": Date, "clock": Clock, "interval": Interval, "local": Local, "millis": Millis, "micros": Micros, "time": RecordTime,
		"int[]": Array, "decimal(12,2)[]": Array, "string[][]": Array,
	}
	var seen Set
	for name, want := range released {
		if got := Of(name); got != want {
			t.Errorf("Of(%q) = %d, want %d", name, got, want)
		}
		if own := want.Name(); own != "" && own != name {
			t.Errorf("the kind of %q has the name %q", name, own)
		}
		seen |= SetOf(want)
	}
	if seen != All {
		t.Errorf("the kinds %b have no name in this test", All&^seen)
	}
}

func TestParametersCanBeReadBack(t *testing.T) {
	name := ArrayOf(DecimalOf(12, 2))
	if _, _, ok := DigitsOf(name); ok {
		t.Errorf("%s counts as a decimal", name)
	}
	element, isArray := ElementOf(name)
	digits, places, ok := DigitsOf(element)
	if !isArray || !ok {
		t.Fatalf("%s is not an array of decimals", name)
	}
	if digits != 12 || places != 2 {
		t.Errorf("%s has the precision %d and the scale %d", name, digits, places)
	}
}

func TestPropertiesOfNames(t *testing.T) {
	for _, want := range []struct {
		name, widest, innermost string
		isTime, hasDecimals     bool
	}{
		{},
		{name: "geometry", widest: "geometry", innermost: "geometry"},
		{name: "int32", widest: "int", innermost: "int32"},
		{name: "int32[][]", widest: "int32[][]", innermost: "int32"},
		{name: "millis", widest: "micros", innermost: "millis", isTime: true},
		{name: "time", widest: "time", innermost: "time"},
		{name: "decimal(12,2)", widest: "decimal", innermost: "decimal(12,2)", hasDecimals: true},
		{name: "decimal[]", widest: "decimal[]", innermost: "decimal", hasDecimals: true},
	} {
		got := want
		got.widest = Widest(want.name)
		got.innermost = InnermostOf(want.name)
		got.isTime = Of(want.name).IsTime()
		got.hasDecimals = HasDecimals(want.name)
		if got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
