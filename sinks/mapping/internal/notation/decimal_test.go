package notation

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"
)

func TestScaledEqualsExactArithmetic(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		text := fmt.Sprintf("%s%d.%0*de%d", []string{"", "-", "+"}[rng.IntN(3)], rng.Uint64()>>rng.IntN(65), rng.IntN(12), rng.Uint32()>>rng.IntN(33), rng.IntN(30)-20)
		places := rng.IntN(MaxPlaces + 1)
		exact, _ := new(big.Rat).SetString(text)
		exact.Mul(exact, new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(places)), nil)))
		want, _ := new(big.Int).SetString(exact.FloatString(0), 10) // rounds halves away from zero
		d, ok := ParseDecimal(text)
		got, fits := d.Scaled(places, true)
		if !ok || fits != want.IsInt64() || (fits && int64(got) != want.Int64()) {
			t.Fatalf("scaled(%q, %d) = %d, %v, %v; want %v", text, places, got, ok, fits, want)
		}
	}
}
