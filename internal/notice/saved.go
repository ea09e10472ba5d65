package notice

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
)

// maxImported bounds the fingerprints of imported notices, which are saved with the set.
const maxImported = 2048

// Saved is the part of a [Set] that survives a restart. Its JSON is stored in the log.
type Saved struct {
	Entries  []entry  `json:"notices,omitempty"`
	Full     []Code   `json:"full,omitempty"`
	Imported []uint64 `json:"imported,omitempty"`
}

// IsZero reports whether there is nothing to save.
func (s Saved) IsZero() bool { return len(s.Entries)+len(s.Imported) == 0 }

// Revision returns a number that changes whenever the result of Save does.
func (s *Set) Revision() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeExpired()
	return s.revision
}

// Save returns the lasting notices, in an order that depends only on their content.
func (s *Set) Save() Saved {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeExpired()
	saved := Saved{Full: slices.Sorted(maps.Keys(s.full)), Imported: slices.Sorted(maps.Keys(s.imported))}
	for _, e := range s.entries {
		e.Until = e.savedUntil.UTC()
		saved.Entries = append(saved.Entries, e)
	}
	slices.SortFunc(saved.Entries, func(a, b entry) int { return compare(a.Notice, b.Notice) })
	return saved
}

// Restore adds the result of an earlier Save.
func (s *Set) Restore(saved Saved) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range saved.Entries {
		s.restore(e)
	}
	for _, code := range saved.Full {
		s.markFull(code)
	}
	for _, fingerprint := range saved.Imported {
		s.noteImported(fingerprint)
	}
}

// restore requires the lock. It keeps a notice that the set already has, because that one is newer.
func (s *Set) restore(e entry) {
	if _, known := s.entries[e.key()]; !known && !e.hasExpired(time.Now()) {
		e.Restored, e.savedUntil = true, e.Until
		s.put(e)
	}
}

// Import adds notices that version 0.6 saved in a destination. The sink no longer updates them
// there, so the set remembers each code, subject and basis, and ignores them from then on. A sink can
// therefore import the same notices whenever it is opened, without reviving those that have ended.
func (s *Set) Import(notices ...Lasting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range notices {
		n.Notice = n.owned()
		fingerprint := xxhash.Sum64(fmt.Appendf(nil, "%q%q%q%q%q", n.Code, n.Subject.Table, n.Subject.Column, n.Subject.Field, n.Basis))
		if !s.imported[fingerprint] {
			s.noteImported(fingerprint)
			s.restore(entry{Lasting: n})
		}
	}
}

// noteImported requires the lock.
func (s *Set) noteImported(fingerprint uint64) {
	if s.imported == nil {
		s.imported = map[uint64]bool{}
	}
	if len(s.imported) < maxImported {
		s.imported[fingerprint] = true
		s.revision++
	}
}

// AfterNewMapping leaves out the notices that have no basis. It also leaves out all unstored fields,
// and all that [Remember] has saved, because a sink cannot see that its mapping now excludes or renames
// a field.
func AfterNewMapping(s Saved) Saved {
	s.Entries = slices.DeleteFunc(WithoutMemory(s).Entries, func(e entry) bool {
		return (e.Basis == "" || e.Code == UnstoredField) && !e.Refuted
	})
	return s
}

// Halved leaves out half of the notices of the most frequent code, and marks that code as full. As
// long as there are facts from [Remember], it leaves out half of those instead.
func Halved(s Saved) Saved {
	var most Code
	counts := map[Code]int{}
	for _, e := range s.Entries {
		counts[e.Code]++
		if counts[e.Code] > counts[most] {
			most = e.Code
		}
	}
	if counts[memoryCode] > 0 {
		most = memoryCode
	}
	first := slices.IndexFunc(s.Entries, func(e entry) bool { return e.Code == most })
	if first < 0 {
		return s
	}
	s.Entries = slices.Delete(slices.Clone(s.Entries), first+counts[most]/2, first+counts[most])
	if most != memoryCode && !slices.Contains(s.Full, most) {
		s.Full = append(slices.Clip(s.Full), most)
	}
	return s
}
