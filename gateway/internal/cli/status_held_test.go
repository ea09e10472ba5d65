package cli

import (
	"testing"

	"forebay/internal/admin"
)

func TestTheTableSaysWhenTheRateHoldsASink(t *testing.T) {
	got := sinkState(admin.Sink{Configured: true, State: "delivering", HeldBy: "maxRate"})
	if got.Full != "delivering, held by maxRate" {
		t.Errorf("the state reads %q", got.Full)
	}
}
