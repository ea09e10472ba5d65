package typed

import "testing"

func TestRounds(t *testing.T) {
	micros := Type{Class: Time, Places: 6}
	for _, c := range []struct {
		typ          Type
		unit         Unit
		held, rounds string
	}{
		{Type{Class: Decimal, Digits: 6, Places: 2}, "", "1.500", "1.005"},
		{Type{Class: Float}, "", "19.989999999999998", "0.12345678901234567890123"},
		{Type{Class: Float, Bits: 32}, "", "0.1", "0.123456789"},
		{Type{Class: Date}, "", "2024-06-10T00:00:00Z", "2024-06-10T00:00:01Z"},
		{Type{Class: Time, Places: 3}, "", "2024-06-10T00:00:00.123Z", "2024-06-10T00:00:00.1234Z"},
		{micros, "", "2024-06-10T00:00:00.123456000Z", "2024-06-10T00:00:00.1234567Z"},
		{micros, Millis, "1718000000000.123", "1718000000000.1234"},
	} {
		for text, want := range map[string]bool{c.held: false, c.rounds: true} {
			if got := Rounds(&c.typ, &Rules{Unit: c.unit, Strict: true}, new(OfText(text))); got != want {
				t.Errorf("%s gives %t", text, got)
			}
		}
	}
}
