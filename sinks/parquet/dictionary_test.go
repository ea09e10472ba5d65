package parquet

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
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

func TestOnlyVariedValuesBeginWithoutRepeats(t *testing.T) {
	const pieces = 100
	random := rand.New(rand.NewPCG(1, 2))
	for width, encode := range map[int]func([]byte, int) []byte{
		0: func(dst []byte, n int) []byte { return appendSized(dst, fmt.Append(nil, "user-", n)) },
		8: func(dst []byte, n int) []byte { return binary.LittleEndian.AppendUint64(dst, uint64(n)) },
	} {
		for different, want := range map[int]int{20_000: 0, 1 << 40: pieces} {
			var d dictionary
			varied := 0
			for range pieces {
				var values []byte
				for range sampleEntries {
					values = encode(values, random.IntN(different))
				}
				if d.beginsWithoutRepeats(&column{width: width}, values) {
					varied++
				}
			}
			if varied != want {
				t.Errorf("width %d, %d different values: %d pieces are varied, want %d", width, different, varied, want)
			}
		}
	}
}

func TestTheBoundsOfTextsThatBeginAlike(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		var texts [][]byte
		var values []byte
		for range 8 {
			text := []byte("\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00")[:random.IntN(11)]
			if len(text) > 0 {
				text[random.IntN(len(text))] = []byte{0, 1, 0xff}[random.IntN(3)]
			}
			texts, values = append(texts, text), appendSized(values, text)
		}
		var s stats
		s.boundStrings(&column{}, values)
		if !bytes.Equal(s.least, slices.MinFunc(texts, bytes.Compare)) || !bytes.Equal(s.greatest, slices.MaxFunc(texts, bytes.Compare)) {
			t.Fatalf("%q has the bounds %q and %q", texts, s.least, s.greatest)
		}
	}
}
