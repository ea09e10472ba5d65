package state

import "fmt"

// releasedKey names the value that dates the newest released batch: the oldest kept batch's
// number, a space, and the time. It counts only while that batch is the oldest.
const releasedKey = "released"

// ReleasedAt returns the entry which says that no batch below first was cut after the time at.
func ReleasedAt(first uint64, at int64) Set {
	return Set{Key: releasedKey, Value: fmt.Sprintf("%d %d", first, at)}
}

// Reach is the time in Unix milliseconds from which the log has every batch, by its cut. whole
// says that there has never been an earlier batch.
func (s *State) Reach() (since int64, whole bool) {
	var first uint64
	_, err := fmt.Sscanf(s.values[releasedKey], "%d %d", &first, &since)
	switch {
	case s.FirstSeq() == 1:
		return s.form.At, true
	case err == nil && first == s.FirstSeq():
		return since + 1, false
	case len(s.batches) > 0:
		return s.batches[0].cutAt, false
	}
	return max(s.form.At, s.lastCutAt+1), false
}
