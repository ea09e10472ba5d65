package resources

import "testing"

func TestManySinksRaiseTheGoLimit(t *testing.T) {
	for _, c := range []struct {
		sinks                 int
		availableMiB, wantMiB int64
	}{{1, 4096, 196}, {32, 4096, 196}, {200, 4096, 280}, {200, 300, 240}, {200, 128, 196}} {
		if got := GoLimit(256<<20, c.sinks, c.availableMiB<<20) >> 20; got != c.wantMiB {
			t.Errorf("with %d sinks and %d MiB available, the limit is %d MiB, want %d", c.sinks, c.availableMiB, got, c.wantMiB)
		}
	}
}
