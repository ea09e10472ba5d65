package sinktest

import "testing"

func TestDeprecatedPoison(t *testing.T) {
	all := Poison()
	if r := all["nil key"]; len(all) < 17 || r.Key != nil || r.Value == nil {
		t.Errorf("%d records, and the one with a nil key is %+v", len(all), r)
	}
}
