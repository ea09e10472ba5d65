package audited

import (
	"fmt"
	"hash/maphash"

	"forebay/internal/readback"
)

// Tally tells, in constant memory, whether the rows that were found are those that were expected.
// It serves a destination that may lack rows for a reason of its own, such as a TTL. That can be
// compared only while it has them all. K names a row. The zero value is ready to use.
type Tally[K comparable] struct {
	seed            maphash.Seed
	expected, found int64
	// balance is the sum of the expected hashes, less that of the found ones.
	balance uint64
}

// Position names a row by its record.
type Position struct {
	Stream readback.Stream
	Offset int64
}

// Expect counts a row that should be there.
func (t *Tally[K]) Expect(row K) {
	t.expected++
	t.balance += t.hash(row)
}

// Find counts a row that is there.
func (t *Tally[K]) Find(row K) {
	t.found++
	t.balance -= t.hash(row)
}

func (t *Tally[K]) hash(row K) uint64 {
	if t.seed == (maphash.Seed{}) {
		t.seed = maphash.MakeSeed()
	}
	return maphash.Comparable(t.seed, row)
}

// Agrees tells whether each row was found as often as it was expected.
func (t *Tally[K]) Agrees() bool { return t.balance == 0 }

// HasMore tells whether more rows were found than expected.
func (t *Tally[K]) HasMore() bool { return t.found > t.expected }

// UnnamedRows is a cause for [Tally.Inconclusive].
const UnnamedRows = "some rows name no record, and may be older than the columns for that: audit later batches with --since"

// Inconclusive returns the error for a tally that does not agree, with the possible cause.
func (t *Tally[K]) Inconclusive(cause string) error {
	return fmt.Errorf("it does not have each record once (%d expected, %d found), but %s", t.expected, t.found, cause)
}
