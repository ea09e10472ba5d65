package peer

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"
)

// Raft alternates between the old and the new address of a node during a change of configuration.
func TestAnExclusionAndItsEndAreEachLoggedOnce(t *testing.T) {
	t.Parallel()
	var elapsed atomic.Int64
	h := openHub(t, "n1", func(c *Config) {
		c.Clock = func() time.Time { return time.Unix(1e9, elapsed.Load()) }
	})
	transport := lane0(t, h)
	former, emptied := Identity{"n2", incarnationOf("n2", 1)}, Identity{"n2", incarnationOf("n2", 2)}
	send := func(to Identity) error { return transport.permits(emptied, AddressOf(to), AppendEntries, "out") }
	expect := func(excluded, participates int) {
		t.Helper()
		got := [2]int{h.log.count("node is excluded from the lane"), h.log.count("node now participates in the lane")}
		if want := [2]int{excluded, participates}; got != want {
			t.Fatalf("the exclusion and its end were logged %v times, want %v", got, want)
		}
	}

	for range 3 {
		if err := send(former); !errors.Is(err, ErrKeptOut) {
			t.Fatalf("a request to the former directory: %v", err)
		}
		elapsed.Add(int64(keptOutQuiet) - 1)
		if err := send(emptied); err != nil {
			t.Fatal(err)
		}
	}
	expect(1, 0)
	for range 3 {
		elapsed.Add(int64(keptOutQuiet))
		if err := send(emptied); err != nil {
			t.Fatal(err)
		}
	}
	expect(1, 1)
}
