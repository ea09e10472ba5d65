package selection

import (
	"slices"

	"forebay/internal/record"
)

// Narrowing describes a destination that has been rewound for some topics only. It already contains the
// records of all other topics in the batches below Until, so a delivery must omit those. The omitted
// records keep their indexes, as refused records do. The zero value omits nothing.
//
// Its JSON form is stored in the log and in destinations.
type Narrowing struct {
	// Topics are selectors, as record.SelectTopics defines them.
	Topics []string `json:"topics"`
	Until  uint64   `json:"until"`
}

// Covers reports whether a delivery omits the other topics from a batch.
func (n Narrowing) Covers(seq uint64) bool { return len(n.Topics) > 0 && seq < n.Until }

// From returns the narrowing if it covers a cursor, and otherwise the zero value.
func (n Narrowing) From(cursor uint64) Narrowing {
	if !n.Covers(cursor) {
		return Narrowing{}
	}
	return n
}

// Equal reports whether both narrowings omit the same records.
func (n Narrowing) Equal(other Narrowing) bool {
	return n.Until == other.Until && slices.Equal(n.Topics, other.Topics)
}

// Omits returns the test for the records that a delivery omits, including letters.
func (n Narrowing) Omits() func(seq uint64, topic string) bool {
	isRewound := Selects(n.Topics)
	return func(seq uint64, topic string) bool { return seq < n.Until && !isRewound(topic) }
}

// Selects is record.SelectTopics, except that it returns a test that accepts everything instead of nil.
func Selects(selectors []string) func(topic string) bool {
	if selects := record.SelectTopics(selectors); selects != nil {
		return selects
	}
	return func(string) bool { return true }
}

// IsWithin reports whether a list of selectors is part of another. An empty list stands for all topics.
func IsWithin(some, all []string) bool {
	isMissing := func(selector string) bool { return !slices.Contains(all, selector) }
	return len(all) == 0 || (len(some) > 0 && !slices.ContainsFunc(some, isMissing))
}
