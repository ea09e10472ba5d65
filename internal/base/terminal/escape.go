package terminal

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Plain writes every character that is not graphic as a Go escape, newline and tab included. So a
// quoted record can neither control the terminal nor forge a row.
func Plain(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }) {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		if unicode.IsGraphic(r) {
			b.WriteRune(r)
			continue
		}
		quoted := strconv.QuoteRune(r)
		b.WriteString(quoted[1 : len(quoted)-1])
	}
	return b.String()
}

// Escaper keeps control characters from a terminal. It writes them as \uXXXX, which has the same
// meaning inside a JSON string. It writes invalid UTF-8 as \xXX. Newline and tab pass. It is safe
// for concurrent use.
type Escaper struct {
	to io.Writer

	mu      sync.Mutex
	partial []byte // the beginning of a character that the next Write ends
}

// NewEscaper returns an Escaper that writes to w. Call Flush at the end.
func NewEscaper(w io.Writer) *Escaper { return &Escaper{to: w} }

// Write implements io.Writer, with one Write to the destination.
func (w *Escaper) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := p
	if len(w.partial) > 0 {
		text = slices.Concat(w.partial, p)
	}
	safe := make([]byte, 0, len(text))
	for utf8.FullRune(text) {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			safe = fmt.Appendf(safe, `\x%02x`, text[0])
		case isControl(r):
			safe = fmt.Appendf(safe, `\u%04x`, r)
		default:
			safe = append(safe, text[:size]...)
		}
		text = text[size:]
	}
	w.partial = append(w.partial[:0], text...)
	if _, err := w.to.Write(safe); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush writes the bytes of an incomplete last character. It does not wait for a blocked Write.
func (w *Escaper) Flush() {
	if !w.mu.TryLock() {
		return
	}
	defer w.mu.Unlock()
	for _, b := range w.partial {
		fmt.Fprintf(w.to, `\x%02x`, b)
	}
	w.partial = nil
}

// isControl tells whether a character controls a terminal, reorders the line or breaks it.
func isControl(r rune) bool {
	if r <= unicode.MaxLatin1 {
		return unicode.IsControl(r) && r != '\n' && r != '\t'
	}
	return unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}
