package admin

import (
	"net/http"
	"unicode/utf8"

	"forebay/internal/record"
)

// redacting redacts the quotes of records in every JSON answer, unless the request passes the
// guard. So handlers write marked text and need not know who asks.
func (g *guard) redacting(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		show := record.Redact
		if _, why := g.denial(r); why == "" {
			show = record.Reveal
		}
		w.Header().Set("Cache-Control", "no-store") // the answer depends on who asks
		next.ServeHTTP(&quoteWriter{ResponseWriter: w, show: show}, r)
	})
}

// quoteWriter passes each string of a JSON answer through show. It can work on the encoded text,
// because encoding/json does not escape the marks and no escape contains one.
type quoteWriter struct {
	http.ResponseWriter
	show func(string) string

	inString, escaped bool
	ascii             bool   // the string is ASCII so far, so it has no mark
	text              []byte // the current string, held back until it ends
	out               []byte
}

// Write implements http.ResponseWriter.
func (q *quoteWriter) Write(p []byte) (int, error) {
	if kind := q.Header().Get("Content-Type"); kind != jsonType && kind != eventType {
		return q.ResponseWriter.Write(p)
	}
	q.out = q.out[:0]
	for _, b := range p {
		switch {
		case !q.inString:
			q.out, q.inString, q.ascii = append(q.out, b), b == '"', true
		case b == '"' && !q.escaped:
			if q.ascii {
				q.out = append(append(q.out, q.text...), b)
			} else {
				q.out = append(append(q.out, q.show(string(q.text))...), b)
			}
			q.text, q.inString = q.text[:0], false
		default:
			q.text, q.escaped = append(q.text, b), b == '\\' && !q.escaped
			q.ascii = q.ascii && b < utf8.RuneSelf
		}
	}
	if _, err := q.ResponseWriter.Write(q.out); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Unwrap lets a long profile extend its write deadline, through http.ResponseController.
func (q *quoteWriter) Unwrap() http.ResponseWriter { return q.ResponseWriter }
