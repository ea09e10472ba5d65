package parquet

import (
	"slices"
	"testing"
)

// Texts of up to seven bytes are told apart by their hashes alone.
func TestEachTextGetsItsOwnNumber(t *testing.T) {
	texts := []string{""}
	for i := 0; len(texts[i]) < 9; i++ {
		texts = append(texts, texts[i]+"\x00", texts[i]+"\x04", texts[i]+"\xff")
	}
	var values []byte
	for _, text := range slices.Repeat(texts, 2) {
		values = appendSized(values, []byte(text))
	}
	var d dictionary
	d.reset()
	numbers, rest := d.appendNumbers(nil, &column{}, values, maxDictionaryEntries, maxDictionaryBytes)
	if len(rest) > 0 {
		t.Fatalf("%d bytes are left", len(rest))
	}
	for i, n := range numbers {
		if want := i % len(texts); int(n) != want {
			t.Fatalf("%q has the number of %q", texts[want], texts[n])
		}
	}
}
