package audit

import (
	"math"
	"slices"
	"sort"

	"forebay/internal/readback"
)

// offsetSet holds offsets as ascending spans that do not touch.
type offsetSet []readback.Span

// search returns the index of the first span that ends at an offset or after it.
func (s offsetSet) search(offset int64) int {
	return sort.Search(len(s), func(i int) bool { return s[i].Last >= offset })
}

func (s offsetSet) has(offset int64) bool {
	i := s.search(offset)
	return i < len(s) && s[i].First <= offset
}

func (s *offsetSet) add(first, last int64) {
	spans := *s
	from := spans.search(first - 1)
	to := from
	for ; to < len(spans) && spans[to].First <= last+1; to++ {
		first = min(first, spans[to].First)
		last = max(last, spans[to].Last)
	}
	*s = slices.Replace(spans, from, to, readback.Span{First: first, Last: last})
}

// lastAlike returns the last offset up to which has gives the same answer as for this one.
func (s offsetSet) lastAlike(offset int64) int64 {
	switch i := s.search(offset); {
	case i == len(s):
		return math.MaxInt64
	case s[i].First <= offset:
		return s[i].Last
	default:
		return s[i].First - 1
	}
}
