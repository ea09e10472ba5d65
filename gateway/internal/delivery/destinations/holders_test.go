package destinations

import "testing"

// After a set-back for one holder, the previous holder must still have the batches that it got.
// The cursor may move forward again, so those batches may never be delivered a second time.
func TestASetBackForOneHolderSparesNoOther(t *testing.T) {
	t.Parallel()
	h := holders{By: "n1"}
	h.handTo("n2", 30)
	h.setBack("n1", 60, 21, 29)
	h.handTo("n1", 21)
	if h.Others["n2"] != 60 {
		t.Errorf("n2 must have the batches below %d, want 60", h.Others["n2"])
	}

	h = holders{By: "n1"}
	h.handTo("n2", 30)
	h.setBack("n1", 60, 21, 29)
	h.setBack("n2", 21, 10, 59) // n2 leads again, and is restored too
	h.handTo("n1", 12)
	if h.Others["n2"] != 12 {
		t.Errorf("a restored n2 must have the batches below %d, want 12", h.Others["n2"])
	}
}
