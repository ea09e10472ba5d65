package status

import (
	"testing"

	"forebay/gateway/internal/node/lanes"
	"forebay/receiver"
)

// A leader that has joined the consumer group once stays ready during a rebalance.
func TestARebalanceIsNoReason(t *testing.T) {
	l := &lanes.Lead{}
	if got := receiverReasons(l, receiver.Status{}); len(got) != 1 || got[0] != "joining the consumer group" {
		t.Errorf("before the first join: %q", got)
	}
	if got := receiverReasons(l, receiver.Status{Joined: true}); len(got) != 0 {
		t.Errorf("joined: %q", got)
	}
	if got := receiverReasons(l, receiver.Status{}); len(got) != 0 {
		t.Errorf("joining again: %q", got)
	}
	if got := receiverReasons(l, receiver.Status{Problem: "fenced"}); len(got) != 1 || got[0] != "fenced" {
		t.Errorf("with a problem: %q", got)
	}
}
