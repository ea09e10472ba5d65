package format

import "testing"

func TestAWholeDateBesideAYearOrMonthIsProbablyAMistake(t *testing.T) {
	for path, want := range map[string]bool{
		"year={year}/month={month}/day={day}":        true,
		"{year}/{month}/{day}":                       true,
		"month={column.month}/day={day}":             true,
		"year={year}/month={month}/day={dayOfMonth}": false,
		"year={year}/dt={day}":                       false,
		"day={day}/hour={hour}":                      false,
	} {
		if got := misusesDay(path); got != want {
			t.Errorf("%s: got %t", path, got)
		}
	}
}
