package admin

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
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
		return Place{}, errors.New("want where the page before ended, such as 0-1000")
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
	return (p.Lane == nil || *p.Lane == at.Lane) && (at.Lane > p.After.Lane || at.Lane == p.After.Lane && at.At > p.After.At)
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

// GapPage is a page of /api/v1/gaps. Next is the "after" of the next page, and null on the last.
type GapPage struct {
	Gaps []Gap   `json:"gaps"`
	Next *string `json:"next"`
}

// ParkedPage is a page of /api/v1/parked. Next is as in a page of gaps.
type ParkedPage struct {
	Parked []Parked `json:"parked"`
	Next   *string  `json:"next"`
}

// DefaultPage is the number of items on a page if only "after" is given.
const DefaultPage = 1000

// listQuery reads the parameters of a list. A limit of 0 asks for all of it, as a bare array.
func listQuery(query url.Values) (part Part, limit uint64, err error) {
	if query.Has("lane") {
		lane, err := strconv.ParseUint(query.Get("lane"), 10, 32)
		if err != nil {
			return part, 0, invalid("lane takes a whole number")
		}
		part.Lane = new(uint32(lane))
	}
	if query.Has("after") {
		if part.After, err = ParsePlace(query.Get("after"), 0); err != nil {
			return part, 0, invalid("after: " + err.Error())
		}
		limit = DefaultPage
	}
	if query.Has("limit") {
		if limit, err = strconv.ParseUint(query.Get("limit"), 10, 64); err != nil || limit == 0 {
			return part, 0, invalid("limit takes a whole number from 1 on")
		}
	}
	return part, limit, nil
}

// serveList streams a long list, as an array or as a page {name: […], "next": …}. A list that may
// be incomplete is sent as a Problem with the known items. So no client mistakes it for a complete
// list.
func serveList[T any](name string, open func(context.Context, Part) (List[T], error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		part, limit, err := listQuery(r.URL.Query())
		var list List[T]
		if err == nil {
			list, err = open(r.Context(), part)
		}
		if err != nil {
			fail(w, err)
			return
		}
		w.Header().Set("Content-Type", jsonType)
		out := newJSONStream(w)
		switch {
		case list.Lacks != nil:
			w.WriteHeader(statusOf(list.Lacks))
			out.value(`{"error":`, OneLine(list.Lacks))
			out.text(`,"known":`)
		case limit > 0:
			out.text(`{"` + name + `":`)
		}
		next := writeItems(out, list, limit)
		if limit > 0 {
			out.value(`,"next":`, next)
		}
		if limit > 0 || list.Lacks != nil {
			out.text("}")
		}
		out.text("\n")
		if out.err != nil || out.to.Flush() != nil {
			// The status may be sent already. Only a broken connection then tells the client.
			panic(http.ErrAbortHandler)
		}
	}
}

// writeItems writes an array. It returns the "after" of the next page, or nil at the end.
func writeItems[T any](out *jsonStream, list List[T], limit uint64) (next *string) {
	var (
		written uint64
		last    Place
		comma   string
	)
	out.text("[")
	for item, err := range list.Items {
		if out.err = errors.Join(out.err, err); out.err != nil {
			return nil
		}
		if limit > 0 && written == limit {
			next = new(last.String())
			break
		}
		out.value(comma, item.Item)
		written, last, comma = written+1, item.Place, ","
	}
	out.text("]")
	return next
}

// jsonStream writes one JSON document in pieces, and keeps the first error.
type jsonStream struct {
	to      *bufio.Writer
	one     bytes.Buffer
	encoder *json.Encoder
	err     error
}

func newJSONStream(w http.ResponseWriter) *jsonStream {
	s := &jsonStream{to: bufio.NewWriterSize(w, writeChunk)}
	s.encoder = json.NewEncoder(&s.one)
	s.encoder.SetEscapeHTML(false)
	return s
}

func (s *jsonStream) text(text string) {
	if s.err == nil {
		_, s.err = s.to.WriteString(text)
	}
}

func (s *jsonStream) value(before string, v any) {
	s.text(before)
	s.one.Reset()
	if s.err == nil {
		s.err = s.encoder.Encode(v)
	}
	if s.err == nil {
		_, s.err = s.to.Write(bytes.TrimSuffix(s.one.Bytes(), []byte("\n")))
	}
}
