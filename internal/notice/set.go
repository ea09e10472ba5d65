package notice

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// maxOfCode bounds the lasting notices that have the same code, so that one flood of notices cannot
// displace those of another code.
const maxOfCode = 1024

// Set holds the notices of one sink or mapping in one lane. It has lasting notices, which are raised
// and ended, and standing ones, which it obtains from functions whenever it is listed.
//
// The zero value is an empty set. A Set is safe for concurrent use, and no method blocks.
type Set struct {
	mu      sync.Mutex
	entries map[key]entry
	counts  map[Code]int
	// full has the codes for which a notice has found no room, until all their notices have ended.
	full map[Code]bool
	// imported has the fingerprints of the notices that Import has seen.
	imported map[uint64]bool
	// revision counts the changes that must be saved.
	revision uint64
	sources  []func() []Notice
}

type key struct {
	code    Code
	subject Subject
}

type entry struct {
	Lasting
	// Refuted entries are not listed. They only prevent their notice from being raised.
	Refuted bool `json:"refuted,omitempty"`
	// savedUntil is at or after Until, so that a renewal rarely has to be saved.
	savedUntil time.Time
}

func (e *entry) key() key { return key{e.Code, e.Subject} }

func (e *entry) hasExpired(now time.Time) bool { return !e.Until.IsZero() && now.After(e.Until) }

// Raise adds a notice, or replaces the one that has the same code and subject. It reports whether
// the notice says something new, in which case the caller may want to log it.
//
// Each change costs a log entry, so a message must not contain a count or a time that keeps changing.
// Renewing Until is cheap.
func (s *Set) Raise(n Lasting) (isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.Notice, n.Restored = n.owned(), false
	next := entry{Lasting: n, savedUntil: n.Until}
	if !n.Until.IsZero() {
		next.savedUntil = n.Until.Add(time.Until(n.Until) / 8)
	}
	known, isKnown := s.entries[next.key()]
	if known.Refuted {
		return false
	}
	isNew = !isKnown || known.Notice != n.Notice || known.hasExpired(time.Now())
	isSavedLongEnough := n.Until.IsZero() == known.Until.IsZero() && !n.Until.After(known.savedUntil)
	if !isNew && known.Basis == n.Basis && isSavedLongEnough {
		s.entries[next.key()] = entry{Lasting: n, savedUntil: known.savedUntil}
		return false
	}
	return s.put(next) && isNew
}

// Wants reports whether Raise would add a notice with this code and subject. It lets a caller that
// sees every record avoid formatting a message.
func (s *Set) Wants(code Code, subject Subject) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.entries[key{code, subject.bounded()}]
	return !known && (!s.full[code] || s.counts[code] < maxOfCode)
}

// Refute ends a notice, and prevents it from being raised again. Use it when a record proves that
// the evidence for the notice is misleading.
func (s *Set) Refute(code Code, subject Subject) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.entries[key{code, subject.bounded()}].Refuted {
		return
	}
	s.put(entry{Lasting: Lasting{Notice: Notice{Code: code, Subject: subject}.owned()}, Refuted: true})
}

// put requires the lock. It returns false if there is no room.
func (s *Set) put(e entry) bool {
	if s.entries == nil {
		s.entries, s.counts = map[key]entry{}, map[Code]int{}
	}
	if _, known := s.entries[e.key()]; !known {
		if s.counts[e.Code] == maxOfCode {
			s.markFull(e.Code)
			return false
		}
		s.counts[e.Code]++
	}
	s.entries[e.key()] = e
	s.revision++
	return true
}

// markFull requires the lock.
func (s *Set) markFull(code Code) {
	if s.full == nil {
		s.full = map[Code]bool{}
	}
	if !s.full[code] {
		s.full[code] = true
		s.revision++
	}
}

// End removes the lasting notices for which isOver returns true. isOver must not use the set.
func (s *Set) End(isOver func(Lasting) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(func(e entry) bool { return !e.Refuted && isOver(e.Lasting) })
}

// remove requires the lock. It also removes the notices that have expired.
func (s *Set) remove(isOver func(entry) bool) {
	now, remaining := time.Now(), map[Code]bool{}
	for k, e := range s.entries {
		if e.hasExpired(now) || isOver(e) {
			delete(s.entries, k)
			s.counts[k.code]--
			s.revision++
		} else if s.full[k.code] && !e.Refuted {
			remaining[k.code] = true
		}
	}
	maps.DeleteFunc(s.full, func(code Code, _ bool) bool { return !remaining[code] })
}

// removeExpired requires the lock.
func (s *Set) removeExpired() { s.remove(func(entry) bool { return false }) }

// Find returns the lasting notice that has this code and subject.
func (s *Set) Find(code Code, subject Subject) (_ Lasting, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, found := s.entries[key{code, subject.bounded()}]
	if !found || e.Refuted || e.hasExpired(time.Now()) {
		return Lasting{}, false
	}
	return e.Lasting, true
}

// Lasting returns the lasting notices that have one of the codes, or all of them if no code is given.
// They are sorted by the order of the codes, and then by subject.
func (s *Set) Lasting(codes ...Code) (notices []Lasting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeExpired()
	for _, e := range s.entries {
		if !e.Refuted && (len(codes) == 0 || slices.Contains(codes, e.Code)) {
			notices = append(notices, e.Lasting)
		}
	}
	slices.SortFunc(notices, func(a, b Lasting) int { return compare(a.Notice, b.Notice) })
	return notices
}

// Follow adds a source of standing notices, which follow from the present state of the sink or its
// destination and are therefore not saved. Any goroutine may call source at any time, and source
// must not block.
func (s *Set) Follow(source func() []Notice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sources = append(s.sources, source)
}

func compare(a, b Notice) int {
	if a.Code != b.Code {
		return cmp.Or(cmp.Compare(Rank(a.Code), Rank(b.Code)), cmp.Compare(a.Code, b.Code))
	}
	return cmp.Or(cmp.Compare(a.Subject.Table, b.Subject.Table), cmp.Compare(a.Subject.Column, b.Subject.Column), cmp.Compare(a.Subject.Field, b.Subject.Field))
}
