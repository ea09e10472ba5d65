package receiver

import "testing"

// The damaged batch names no epoch. The leader is in epoch 1, which has no record.
func TestASkipRecordsTheEpochOfTheSkippedOffsets(t *testing.T) {
	t.Parallel()
	b, l := newBroker(t, 1, "a"), newMemLog(t)
	b.writeEpochs(9, 0)
	batches := threeBatches()
	batches[1][16] = 9 // the magic byte
	b.serveAsStored(batches, 9)
	r := start(t, b.config("a"), l)
	r.awaitStatus("the batch", func(s Status) bool { return s.partition("a", 0).State == StateBlocked })
	r.skip(t, "a", 0)
	if got := l.Epochs("a", 0); len(got) != 1 || got[0].Epoch != 0 {
		t.Errorf("epochs %+v, want only epoch 0", got)
	}
}
