package reload

import (
	"testing"
	"time"

	"forebay/gateway/internal/cluster/forward"
)

// A node waits for an election twice before the steps: for the cluster's version, and for a
// leader.
func TestAReloadEndsWithinTheMinuteOfTheCommand(t *testing.T) {
	if all := 2*forward.ElectionWait + readTimeout + tryTimeout + recordTimeout + takeTimeout; all >= time.Minute {
		t.Errorf("a reload may take %v", all)
	}
}
