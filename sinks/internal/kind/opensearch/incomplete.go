package opensearch

import (
	"cmp"
	"context"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/bykey"
)

// maxIncomplete bounds the documents whose refusals are put off.
const maxIncomplete = 100_000

// incomplete puts off the refusal of a change event whose unchanged value is not stored. In a
// repeated batch, a later record may have deleted the document, and will do so again.
type incomplete struct {
	// refuses has the addresses of such documents. It is true once the batch has ended without a
	// later write.
	refuses map[string]bool
	// rowless has, by address, the reasons for the updates that have found no document at all. They
	// must not block the sink, so they are refused only in settle, when the rest of the batch was sent.
	rowless map[string]map[sinks.RecordID]string
}

// addRowless notes an update that omits a field of a missing document. It returns false if there is
// no space for it.
func (n *incomplete) addRowless(address string, id sinks.RecordID, field string) bool {
	if n.rowless == nil {
		n.rowless = map[string]map[sinks.RecordID]string{}
	}
	if n.rowless[address] == nil {
		if len(n.rowless) == maxIncomplete {
			return false
		}
		n.rowless[address] = map[sinks.RecordID]string{}
	}
	n.rowless[address][id] = bykey.RowlessReason("field " + bulk.Quote(field))
	return true
}

// refuseRowless returns the refusals of the updates that no later event has resolved, and marks them as
// [record.Parkable].
func (n *incomplete) refuseRowless(ctx context.Context) (refused []sinks.Refusal) {
	for _, reasons := range n.rowless {
		for id, reason := range reasons {
			record.NoteParkable(ctx, id)
			refused = append(refused, sinks.Refusal{RecordID: id, Reason: reason})
		}
	}
	slices.SortFunc(refused, func(a, b sinks.Refusal) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	return refused
}

// judge returns nil if the event may be passed over for now.
func (n *incomplete) judge(address string, lack error) error {
	if n.refuses[address] || len(n.refuses) == maxIncomplete {
		return bulk.Judged(bulk.Rejected, lack)
	}
	if n.refuses == nil {
		n.refuses = map[string]bool{}
	}
	n.refuses[address] = false
	return nil
}

// resolve notes that a later event has deleted the document, or given it the whole row.
func (n *incomplete) resolve(address string) {
	delete(n.rowless, address)
	if !n.refuses[address] {
		delete(n.refuses, address)
	}
}

// refuseOpen has the remaining events refused the next time, and tells if there are any.
func (n *incomplete) refuseOpen() (found bool) {
	for address, refused := range n.refuses {
		found = found || !refused
		n.refuses[address] = true
	}
	return found
}
