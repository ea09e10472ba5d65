package replay

import "testing"

func TestAnIndexWithOtherIDsIsTheSamePlace(t *testing.T) {
	for destination, want := range map[string]string{
		"opensearch:localhost:9200/i?ids=origin": "opensearch:localhost:9200/i",
		"file:/out/what?":                        "file:/out/what?",
	} {
		if got := withoutOptions(destination); got != want {
			t.Errorf("%s is the place %s, want %s", destination, got, want)
		}
	}
}
