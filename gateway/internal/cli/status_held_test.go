package cli

import (
	"testing"

	"forebay/internal/api"
)

func TestTheTableSaysWhenTheRateHoldsASink(t *testing.T) {
	got := sinkState(api.Sink{Configured: true, State: "delivering", HeldBy: "maxRate"})
	if got.Full != "delivering, held by maxRate" {
		t.Errorf("the state reads %q", got.Full)
	}
}
