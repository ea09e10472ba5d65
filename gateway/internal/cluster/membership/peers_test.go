package membership

import (
	"encoding/json"
	"maps"
	"testing"
)

func TestNewerRostersCountUntilTheyAreApplied(t *testing.T) {
	// The reports cross the wire. n3 runs release 0.2, which reports no applied roster.
	var all Reports
	if err := json.Unmarshal([]byte(`{
		"n2": {"applied": {"index": 30, "roster": {"n4": {"address": "new:1"}, "n5": {"address": "five:1"}}}},
		"n3": {}}`), &all); err != nil {
		t.Fatal(err)
	}
	newer := newerRosters{logged: []rosterAt{{20, roster{"n4": {Address: "old:1"}, "n6": {Address: "six:1"}}}}}
	newer.hear(all)
	own := roster{"n1": {Address: "one:1"}}
	for applied, want := range map[uint64]map[string]string{
		10: {"n1": "one:1", "n4": "new:1", "n5": "five:1", "n6": "six:1"},
		20: {"n1": "one:1", "n4": "new:1", "n5": "five:1"},
		30: {"n1": "one:1"},
	} {
		if got := newer.addresses(rosterAt{applied, own}); !maps.Equal(got, want) {
			t.Errorf("applied up to %d: got %v, want %v", applied, got, want)
		}
	}
}
