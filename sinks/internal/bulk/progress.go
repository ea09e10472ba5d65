package bulk

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"forebay/internal/record"
	"forebay/sinks"
)

// progress is what the server has said to the chunks of an unfinished batch. The next attempt goes
// on from there. It is kept only in memory, and no guarantee rests on it.
type progress struct {
	batch  sinks.BatchID
	chunks map[digest]*results
}

// turnTo drops the progress of another batch. It returns true for a batch's first attempt.
func (p *progress) turnTo(batch sinks.BatchID) bool {
	if p.batch == batch {
		return false
	}
	*p = progress{batch, map[digest]*results{}}
	return true
}

func (p *progress) of(chunk digest, records int) *results {
	if p.chunks[chunk] == nil {
		p.chunks[chunk] = newResults(chunk, records)
	}
	return p.chunks[chunk]
}

// forgetRejections has the rejected records sent again, and with all set every other one too.
func (p *progress) forgetRejections(all bool) {
	if all {
		clear(p.chunks)
	}
	for _, r := range p.chunks {
		for at := range r.reasons {
			r.states[at] = unanswered
		}
		r.reasons = nil
	}
}

type state uint8

const (
	unanswered state = iota
	taken
	rejected
)

// results is the progress of one chunk. Each state belongs to the request that carries its record.
type results struct {
	chunk digest
	// states is nil once the server has taken all records.
	states []state

	mu      sync.Mutex
	reasons map[int]error
	// failures holds what [Piece.Fail] has noted in this attempt. othersPassed is true once a
	// response has both failed and taken records.
	failures     map[int]error
	othersPassed bool
}

func newResults(chunk digest, records int) *results {
	return &results{chunk: chunk, states: make([]state, records)}
}

// unexplained describes a chunk's failure for the batcher's search. No request may be running.
func (r *results) unexplained(c *chunk, err error) error {
	failure := &sinks.UnexplainedError{Err: err, OthersPassed: r.othersPassed}
	for _, at := range slices.Sorted(maps.Keys(r.failures)) {
		if r.states[at] == unanswered {
			reason := record.Shorten(r.failures[at].Error(), maxQuote)
			failure.Records = append(failure.Records, sinks.Refusal{RecordID: c.items[at].RecordID, Reason: reason})
		}
	}
	return failure
}

// noteMixed is called after an [Unexplained] response to these items.
func (r *results) noteMixed(items []int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.ContainsFunc(items, func(at int) bool { return r.states[at] == taken }) {
		r.othersPassed = true
	}
}

func (r *results) fail(at int, reason error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failures == nil {
		r.failures = map[int]error{}
	}
	r.failures[at] = reason
}

// reject keeps only the reason's text, because an error may hold a whole answer.
func (r *results) reject(at int, reason error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reasons == nil {
		r.reasons = map[int]error{}
	}
	r.states[at], r.reasons[at] = rejected, errors.New(record.Shorten(reason.Error(), maxQuote))
}
