package api

import (
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
)

// Place is the position of an item in a long list. Lists are ordered by Lane, then by At. For a
// parked record, At is its ID.
type Place struct {
	Lane uint32
	At   uint64
}

// String gives "LANE-AT".
func (p Place) String() string { return fmt.Sprintf("%d-%d", p.Lane, p.At) }

// ParsePlace reads "LANE-AT", or "AT" for a place in defaultLane.
func ParsePlace(text string, defaultLane uint32) (Place, error) {
	lane, at, both := strings.Cut(text, "-")
	if !both {
		lane, at = fmt.Sprint(defaultLane), text
	}
	l, err1 := strconv.ParseUint(lane, 10, 32)
	a, err2 := strconv.ParseUint(at, 10, 64)
	if err1 != nil || err2 != nil {
		return Place{}, errors.New("expected the position at which the previous page ended, such as 0-1000")
	}
	return Place{uint32(l), a}, nil
}

// Part selects from a long list. The zero value selects all of it.
type Part struct {
	// Lane selects one lane. Nil selects all.
	Lane *uint32
	// After selects the items after this place. No item has the zero Place.
	After Place
}

// Wants tells whether an item belongs to the part.
func (p Part) Wants(at Place) bool {
	return (p.Lane == nil || *p.Lane == at.Lane) && (at.Lane > p.After.Lane || (at.Lane == p.After.Lane && at.At > p.After.At))
}

// Placed is an item of a long list.
type Placed[T any] struct {
	Place Place
	Item  T
}

// List is a long list that is fetched while it is read, so that it is never in memory whole.
type List[T any] struct {
	// Items can be ranged over once. It yields nothing after an error.
	Items iter.Seq2[Placed[T], error]
	// Lacks tells why items may be missing. It is nil if all lanes could be asked.
	Lacks error
}

// GapPage is one page of /api/v1/gaps. Next is the "after" parameter for the next page, and is null
// on the last page.
type GapPage struct {
	Gaps []Gap   `json:"gaps"`
	Next *string `json:"next"`
}

// ParkedPage is one page of /api/v1/parked. Next is the "after" parameter for the next page, and is
// null on the last page.
type ParkedPage struct {
	Parked []Parked `json:"parked"`
	Next   *string  `json:"next"`
}

// DefaultPage is the number of items on a page if only "after" is given.
const DefaultPage = 1000
