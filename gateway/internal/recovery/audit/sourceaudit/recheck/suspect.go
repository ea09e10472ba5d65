package recheck

import (
	"hash/fnv"
	"slices"
	"strings"

	"forebay/gateway/internal/recovery/audit/sourceaudit/changefeed"
	"forebay/gateway/internal/recovery/audit/sourceaudit/tablediff"
)

const (
	// maxHistory bounds the source's states that are remembered for one key.
	maxHistory = 2048
	// blindRounds is how many rounds a difference must last if its table has events whose keys cannot be
	// matched with the rows.
	blindRounds = 3
)

// suspect is a key that differed in the scan. Its methods decide, and do no I/O.
type suspect struct {
	Row
	result *Result
	// source is the latest state in the source, and history has digests of the earlier ones too.
	source  tablediff.State
	history []uint64
	// isHot is true once the source's state has changed.
	isHot bool
	// hasMoved is true if either side has changed in this round, or an event may have changed the copy.
	hasMoved bool
	// isBlind is true if the table has had an event in this round that may be of this key.
	isBlind bool
	// steadyRounds counts the consecutive rounds without a move.
	steadyRounds int
}

func digestOf(state tablediff.State) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(state)) // a hash never fails
	return h.Sum64()
}

func (s *suspect) noteSource(state tablediff.State) {
	if len(s.history) > 0 && state == s.source {
		return
	}
	s.isHot = len(s.history) > 0
	if len(s.history) == maxHistory {
		s.history = slices.Delete(s.history, 0, maxHistory/2)
	}
	s.source, s.history = state, append(s.history, digestOf(state))
}

// observe notes a sample. It reports whether the copy has a state that the source has had during the
// audit, in which case the copy was at most lagging.
func (s *suspect) observe(source, copied tablediff.State) (matches bool) {
	if source != s.source || copied != s.Copy {
		s.hasMoved, s.steadyRounds = true, 0
	}
	s.noteSource(source)
	s.Copy = copied
	return slices.Contains(s.history, digestOf(copied))
}

// beginRound makes the latest sample the baseline of a round.
func (s *suspect) beginRound() { s.hasMoved, s.isBlind = false, false }

// endRound reports whether the difference is certain, given that the pipeline has caught up.
func (s *suspect) endRound() (isCertain bool) {
	if s.hasMoved {
		s.steadyRounds = 0
		return false
	}
	s.steadyRounds++
	return !s.isBlind || s.steadyRounds >= blindRounds
}

// looseKey removes the padding that events may have and rows may lack.
func looseKey(parts []string) tablediff.Key {
	for i := range parts {
		parts[i] = strings.TrimRight(parts[i], " ")
	}
	return tablediff.KeyOf(parts)
}

// keyOf returns the loose key of the row that an event changes, or zero if it is unknown.
func (r *Result) keyOf(e *changefeed.Event) tablediff.Key {
	if !r.KeyIsInEvents {
		return ""
	}
	var parts []string
	for _, name := range r.KeyNames {
		i := slices.Index(e.KeyNames, name)
		if i < 0 {
			return ""
		}
		parts = append(parts, e.KeyTexts[i])
	}
	return looseKey(parts)
}
