package ringcache

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestAValueIsRightOrGone(t *testing.T) {
	const size = 64
	random := rand.New(rand.NewPCG(1, 2))
	c, stored := New(size), map[uint64][]byte{}
	for i := range 20_000 {
		newest := random.Uint64N(12) + slots*random.Uint64N(2)
		stored[newest] = bytes.Repeat([]byte{byte(i)}, 1+random.IntN(size/2))
		c.Put(newest, stored[newest])
		for key, want := range stored {
			found := c.View(key, func(got []byte) {
				if !bytes.Equal(got, want) {
					t.Fatalf("step %d: key %d has %x, want %x", i, key, got, want)
				}
			})
			if key == newest && !found {
				t.Fatalf("step %d: the newest value is gone", i)
			}
		}
	}
}

func TestALargeValueDisplacesNothing(t *testing.T) {
	c := New(64)
	for key, length := range []int{0, 32, 32, 33} {
		c.Put(uint64(key), make([]byte, length))
	}
	for key, want := range []bool{false, true, true, false} {
		if found := c.View(uint64(key), func([]byte) {}); found != want {
			t.Errorf("key %d is found: %v", key, found)
		}
	}
}
