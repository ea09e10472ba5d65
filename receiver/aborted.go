package receiver

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/receiver/recordset"
)

// aborted lists the aborted transactions of a response: their first offsets by producer, sorted.
type aborted map[int64][]int64

func abortedOf(part *kmsg.FetchResponseTopicPartition) aborted {
	if len(part.AbortedTransactions) == 0 {
		return nil
	}
	a := make(aborted, len(part.AbortedTransactions))
	for _, t := range part.AbortedTransactions {
		a[t.ProducerID] = append(a[t.ProducerID], t.FirstOffset)
	}
	for _, firsts := range a {
		slices.Sort(firsts) // not every broker sorts them
	}
	return a
}

// covers reports whether a batch belongs to an aborted transaction.
func (a aborted) covers(h *recordset.Header) bool {
	firsts := a[h.Producer]
	return h.Transactional && len(firsts) > 0 && firsts[0] <= h.Last
}

// ended removes what an abort marker ends: the producer's transactions that began before it. That
// may be none. A transaction without records in the partition has a marker, but is not listed.
func (a aborted) ended(marker *recordset.Header) {
	for a.covers(marker) {
		a[marker.Producer] = a[marker.Producer][1:]
	}
}
