package notice

import "slices"

// memoryCode marks the entries that store what earlier records have shown. They are refuted, so
// they are saved with the set but never listed, and they do not count against another code's bound.
const memoryCode Code = "memory"

// Remember saves a fact about a subject, with which later records can be compared after a restart or
// a failover. Each change costs a log entry. A new mapping discards the fact, and so may a lack of
// space, so its absence must never cause a notice.
func Remember(s *Set, subject Subject, fact string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := entry{Lasting: Lasting{Notice: Notice{Code: memoryCode, Subject: subject}.owned(), Basis: fact}, Refuted: true}
	if _, known := s.entries[e.key()]; known || s.counts[memoryCode] < maxOfCode {
		s.put(e)
	}
}

// Recall returns the fact that [Remember] has saved about a subject, or "".
func Recall(s *Set, subject Subject) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries[key{memoryCode, subject.bounded()}].Basis
}

// WithoutMemory leaves out the facts of [Remember].
func WithoutMemory(s Saved) Saved {
	s.Entries = slices.DeleteFunc(slices.Clone(s.Entries), func(e entry) bool { return e.Code == memoryCode })
	return s
}
