package opensearch

import "forebay/sinks/internal/bulk"

// maxIncomplete bounds the documents whose refusals are put off.
const maxIncomplete = 100_000

// incomplete puts off the refusal of a change event whose unchanged value is not stored. In a
// repeated batch, a later record may have deleted the document, and will do so again.
type incomplete struct {
	// refuses has the addresses of such documents. It is true once the batch has ended without a
	// later write.
	refuses map[string]bool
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
