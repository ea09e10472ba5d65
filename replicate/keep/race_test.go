package keep

import "testing"

// TestBatchesCutBetweenTwoLooks: a batch is cut and delivered after the usage is read, but before
// the view is. So one more batch is due than the usage counts.
func TestBatchesCutBetweenTwoLooks(t *testing.T) {
	l := Limits{MaxBatches: 100}
	u := Usage{Batches: 2}
	if held := HeldBy("", l, u.After(steps(1, 3, 3, 1), 3)); held != "" {
		t.Errorf("three batches are due, and intake is held by %q", held)
	}
}
