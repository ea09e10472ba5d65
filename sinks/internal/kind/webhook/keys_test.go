package webhook

import (
	"testing"

	"forebay/sinks/internal/bulk/bulktest"
)

// Other keys would repeat records at an upgrade in the middle of a batch.
func TestKeysStayAsReleased(t *testing.T) {
	for f, want := range map[format]string{
		jsonl:  "e50001f5e56d9f5a7abbf574bd3581ec",
		array:  "ad0094725baa52e9bc12f52f55476e7c",
		single: "fc9dae7c399d6f3e31cac008ad75dc50",
	} {
		r := newReceiver(t)
		s := at(r.url + "/{topic}")
		s.Format = f
		s.MaxBytes = 1026 // the first 284 records fill it exactly
		bulktest.Deliver(t, bulktest.Open(t, s, nil), bulktest.Batch(1, numbers(290)...), nil)
		if got := r.requests[1].Header.Get("Idempotency-Key"); got != want {
			t.Errorf("the second key of %s is %s, want %s", f, got, want)
		}
	}
}
