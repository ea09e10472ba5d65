package admin

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"forebay/internal/api"
)

// listQuery reads the parameters of a list. A limit of 0 asks for all of it, as a bare array.
func listQuery(query url.Values) (part api.Part, limit uint64, err error) {
	if query.Has("lane") {
		lane, err := strconv.ParseUint(query.Get("lane"), 10, 32)
		if err != nil {
			return part, 0, invalid("lane must be a non-negative integer")
		}
		part.Lane = new(uint32(lane))
	}
	if query.Has("after") {
		if part.After, err = api.ParsePlace(query.Get("after"), 0); err != nil {
			return part, 0, invalid("after: " + err.Error())
		}
		limit = api.DefaultPage
	}
	if query.Has("limit") {
		if limit, err = strconv.ParseUint(query.Get("limit"), 10, 64); err != nil || limit == 0 {
			return part, 0, invalid("limit must be a positive integer")
		}
	}
	return part, limit, nil
}

// serveList streams a long list, as an array or as a page {name: […], "next": …}. A list that may
// be incomplete is sent as a Problem with the known items. So no client mistakes it for a complete
// list.
func serveList[T any](name string, open func(context.Context, api.Part) (api.List[T], error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		part, limit, err := listQuery(r.URL.Query())
		var list api.List[T]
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
			out.value(`{"error":`, api.OneLine(list.Lacks))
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
func writeItems[T any](out *jsonStream, list api.List[T], limit uint64) (next *string) {
	var (
		written uint64
		last    api.Place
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
