package rewind

import (
	"fmt"
	"testing"

	"forebay/gateway/internal/delivery/destinations"
)

// Lane 1 has skipped the second mapping, and lane 2 has not been opened since the first.
func TestLanesThatHaveSkippedAMapping(t *testing.T) {
	used := [][]destinations.Mapped{
		{{Checksum: 1}, {Checksum: 2, From: 10, At: 100}, {Checksum: 3, From: 20, At: 201}},
		{{Checksum: 1}, {Checksum: 3, From: 7, At: 200}},
		{{Checksum: 1}},
	}
	if got, want := fmt.Sprint(joinLanes(used, []uint64{30, 30, 5})), "[{100 [10 7 5]} {200 [20 7 5]}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
