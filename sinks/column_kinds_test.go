package sinks

import (
	"testing"

	"forebay/internal/typed/colkind"
)

func TestTheReleasedConstantsNameTheirKinds(t *testing.T) {
	for _, c := range []struct {
		constant string
		kind     colkind.Kind
	}{
		{KindMillis, colkind.Millis},
		{KindMicros, colkind.Micros},
		{KindDate, colkind.Date},
		{KindUUID, colkind.UUID},
		{KindDecimal, colkind.Decimal},
		{KindLocal, colkind.Local},
		{KindClock, colkind.Clock},
		{KindInterval, colkind.Interval},
		{KindUint, colkind.Uint},
	} {
		if c.constant != c.kind.Name() {
			t.Errorf("the constant is %q, but its kind has the name %q", c.constant, c.kind.Name())
		}
	}
}

// The linter checks typeNames, but it cannot check the list in declarableKinds.
func TestEveryTypeNameSelectsItsKind(t *testing.T) {
	for kind := colkind.Unknown; colkind.All.Has(kind); kind++ {
		for _, name := range typeNames(kind) {
			if got, err := ParseType(name); err != nil || got != kind.Name() {
				t.Errorf("ParseType(%q) = %q, %v, want %q", name, got, err, kind.Name())
			}
		}
	}
}
