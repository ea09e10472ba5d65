package opensearch

import (
	"errors"

	"forebay/sinks/internal/bulk"
)

// outcome is the server's answer to one action.
type outcome struct {
	Index        string `json:"_index"`
	ID           string `json:"_id"`
	Status       int    `json:"status"`
	Result       string `json:"result"`
	Error        *fault `json:"error"`
	FailureStore string `json:"failure_store"`
}

func (o *outcome) failed() bool { return o.Error != nil && !o.Error.isConflict() }

// dropped tells whether a pipeline has left the document out.
func (o *outcome) dropped() bool { return o.Result == "noop" }

// sameAs tells whether it does not matter which of two records gets which outcome.
func (o *outcome) sameAs(other *outcome) bool {
	if o.dropped() || other.dropped() {
		return o.dropped() == other.dropped()
	}
	return o.Error.Error() == other.Error.Error()
}

// restoreOrder puts outcomes at the places of their ids. OpenSearch shuffles those of the documents
// that a pipeline has dropped or failed on. If ids do not tell them apart, the request is halved.
func restoreOrder(outcomes []*outcome, ids []string) error {
	byID := map[string]*outcome{}
	var misplaced []int
	for i, o := range outcomes {
		if o.ID == "" || (!o.failed() && !o.dropped()) {
			continue
		}
		if other := byID[o.ID]; other != nil && !o.sameAs(other) {
			return bulk.Judged(bulk.Rejected, errors.New("the server returned different results for records with the same document ID"))
		}
		byID[o.ID] = o
		if o.ID != ids[i] {
			misplaced = append(misplaced, i)
		}
	}
	for _, i := range misplaced {
		if own := byID[ids[i]]; own != nil { // otherwise a pipeline has set the id
			outcomes[i] = own
		}
	}
	return nil
}
