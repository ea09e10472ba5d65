package notice

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/record"
)

const (
	// maxListed bounds the notices of one code that a set lists.
	maxListed = 64
	// maxNames bounds the names in one message.
	maxNames = 20
)

// List returns the lasting and the standing notices as an operator sees them: sorted by code, merged
// where they use [Names], and without duplicates. If notices are left out, the last one with their
// code says so.
func (s *Set) List() (listed []Notice) {
	all, full := s.all()
	for len(all) > 0 {
		code, n := all[0].Code, 1
		for n < len(all) && all[n].Code == code {
			n++
		}
		merged := merge(all[:n])
		listed = append(listed, merged[:min(len(merged), maxListed)]...)
		if more := len(merged) - maxListed; more > 0 || full[code] {
			listed = append(listed, omission(code, max(more, 0), full[code]))
		}
		all = all[n:]
	}
	return listed
}

// Count returns the number of subjects for which the set has a lasting notice with this code.
func (s *Set) Count(code Code) int { return len(s.Lasting(code)) }

func (s *Set) all() (all []Notice, full map[Code]bool) {
	for _, n := range s.Lasting() {
		all = append(all, n.Notice)
	}
	s.mu.Lock()
	sources, full := slices.Clone(s.sources), maps.Clone(s.full)
	s.mu.Unlock()
	for _, source := range sources {
		all = append(all, source()...)
	}
	slices.SortStableFunc(all, compare)
	return all, full
}

// merge joins the notices of one code that have the same table and texts.
func merge(notices []Notice) (merged []Notice) {
	subjects := map[Notice][]Subject{}
	for _, n := range notices {
		subject := n.Subject
		n.Subject = Subject{Table: subject.Table}
		if subjects[n] == nil {
			merged = append(merged, n)
		}
		subjects[n] = append(subjects[n], subject)
	}
	for i, n := range merged {
		merged[i] = n.about(slices.Compact(subjects[n]))
	}
	return merged
}

// about completes a merged notice.
func (n Notice) about(subjects []Subject) Notice {
	var names []string
	for _, s := range subjects[:min(len(subjects), maxNames)] {
		names = append(names, s.quoted())
	}
	list := strings.Join(names, ", ")
	if more := len(subjects) - maxNames; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	n.Message = strings.ReplaceAll(n.Message, Names, list)
	if len(subjects) == 1 {
		n.Subject = subjects[0]
	}
	if n.Subject.Field != "" {
		n.Subject.Field = record.Private(n.Subject.Field)
	}
	return n
}

func omission(code Code, unlisted int, isFull bool) Notice {
	count := fmt.Sprintf("%d more", unlisted)
	if isFull {
		count = "further"
	}
	return Notice{Code: code, Message: fmt.Sprintf("%s warnings with the code %s are not shown", count, code), Next: "Fix the ones that are shown first"}
}

// Shown returns the notice as [Set.List] would show it alone, for example to log it.
func (n Notice) Shown() Notice { return n.about([]Subject{n.Subject}) }
