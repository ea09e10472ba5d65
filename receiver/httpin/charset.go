package httpin

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/transform"
)

// The byte order marks.
const (
	markUTF8    = "\xef\xbb\xbf"
	markUTF16LE = "\xff\xfe"
	markUTF32LE = "\xff\xfe\x00\x00"
	markUTF16BE = "\xfe\xff"
)

// encodingOf returns the encoding of a charset, unless the start of the body contradicts it.
func encodingOf(charset string, body []byte) (encoding.Encoding, *refusal) {
	marked := ""
	switch {
	case begins(body, markUTF8):
		marked = "utf-8"
	case begins(body, markUTF32LE):
		marked = "utf-32le"
	case begins(body, markUTF16LE):
		marked = "utf-16le"
	case begins(body, markUTF16BE):
		marked = "utf-16be"
	}
	switch {
	case charset == "utf-16" && marked == "" && len(body) > 0:
		// The standard means big-endian by this name, and Windows means little-endian.
		return nil, refuse(http.StatusBadRequest, "charset=utf-16 requires a byte order mark, but the body has none: declare utf-16le or utf-16be instead")
	case charset == "utf-16" && marked != "" && marked != "utf-8":
		charset = marked
	}
	// IANA's names come first, because the web takes ISO-8859-1 for windows-1252.
	e, _ := ianaindex.IANA.Encoding(charset)
	if e == nil {
		e, _ = htmlindex.Get(charset)
	}
	switch {
	case e == nil || e == encoding.Replacement:
		return nil, refuse(http.StatusUnsupportedMediaType, "unsupported charset %.40q: send UTF-8", charset)
	case marked != "" && marked != charset:
		return nil, refuse(http.StatusBadRequest, "Content-Type declares the charset %.40q, but the body starts with a %s byte order mark: declare the matching charset", charset, marked)
	}
	return e, refuseCompressed(body)
}

// toUTF8 converts a body. It never replaces a character.
func (s *share) toUTF8(ctx context.Context, charset string, body []byte, limit int64) ([]byte, *refusal) {
	e, refused := encodingOf(charset, body)
	if refused != nil {
		return nil, refused
	}
	text, err := s.readAll(ctx, e.NewDecoder().Reader(bytes.NewReader(body)), limit)
	if refused, ok := errors.AsType[*refusal](err); ok {
		return nil, refused
	}
	if errors.Is(err, errTooLarge) {
		return nil, tooLarge("the request body, converted to UTF-8,", limit)
	}
	// A decoder writes U+FFFD for what it cannot read. But the sender may have written one too.
	if at := bytes.Index(text, []byte("\ufffd")); err != nil || (at >= 0 && !convertsTo(e.NewEncoder(), text, body)) {
		return nil, refuse(http.StatusBadRequest, "line %d of the body is not valid in the charset %.40q: correct Content-Type, or send UTF-8", lineAt(text, max(at, 0)), charset)
	}
	return text, nil
}

// convertsTo reports whether t turns from into want. It keeps no copy of either.
func convertsTo(t transform.Transformer, from, want []byte) bool {
	r, piece := transform.NewReader(bytes.NewReader(from), t), make([]byte, 4<<10)
	for {
		n, err := r.Read(piece)
		var same bool
		if want, same = bytes.CutPrefix(want, piece[:n]); !same || err != nil {
			return same && errors.Is(err, io.EOF) && len(want) == 0
		}
	}
}
