package webhook

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"forebay/internal/base/setting"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/httplogin"
)

const (
	// headerPrefix begins the name of a column that sets one header.
	headerPrefix = "header."
	// maxTarget bounds the path and the headers of a record together. Few servers take more.
	maxTarget = 16 << 10
)

// router finds the path and the headers of a row.
type router struct {
	// key is the setting that has the URL.
	key     string
	path    bulk.Template
	headers []headerColumn

	last       bulk.Target
	text, part []byte
}

// headerColumn is a column of the mapping that sets a header.
type headerColumn struct {
	header string
	index  int
	source bulk.Source
}

func newRouter(s *Settings, key string, address setting.Secret, m sinks.Mapper) (r *router, err error) {
	r = &router{key: key}
	_, path := splitURL(address)
	if r.path, err = bulk.Parse(path, m); err != nil {
		return nil, &sinks.SettingError{Key: key, Err: err}
	}
	for i := range r.path { // net/url would otherwise escape the whole path anew
		r.path[i].Text = escapeOdd(r.path[i].Text)
	}
	for i, column := range sinks.Columns(m) {
		name, isHeader := strings.CutPrefix(column, headerPrefix)
		if !isHeader {
			continue
		}
		if !httplogin.IsHeaderName(name) || s.Sets(name) {
			return nil, fmt.Errorf("mapping column %q specifies a header that is invalid or that records are not allowed to set", column)
		}
		source, err := bulk.ColumnSource(m, column)
		if err != nil {
			return nil, err
		}
		r.headers = append(r.headers, headerColumn{header: name, index: i, source: source})
	}
	return r, nil
}

// escapeOdd escapes the bytes that no URL may hold.
func escapeOdd(text string) string {
	var out []byte
	for _, c := range []byte(text) {
		if c >= 0x7f || strings.IndexByte("\"<>\\^`|", c) >= 0 {
			out = fmt.Appendf(out, "%%%02X", c)
		} else {
			out = append(out, c)
		}
	}
	return string(out)
}

// targetOf allocates only if the target differs from the last.
func (r *router) targetOf(row *sinks.Row) (bulk.Target, error) {
	r.text = r.text[:0]
	if err := r.addPath(row); err != nil {
		return r.last, fmt.Errorf("%s: %w", r.key, err)
	}
	end := len(r.text)
	if err := r.addHeaders(row); err != nil {
		return r.last, err
	}
	if len(r.text) > maxTarget {
		return r.last, fmt.Errorf("the URL and headers for this record exceed %d bytes", maxTarget)
	}
	if path, headers := r.text[:end], r.text[end:]; string(path) != r.last.Path || string(headers) != r.last.Headers {
		r.last = bulk.Target{Path: string(path), Headers: string(headers), Delete: row.Delete}
	}
	return r.last, nil
}

func (r *router) addPath(row *sinks.Row) (err error) {
	for _, part := range r.path {
		r.text = append(r.text, part.Text...)
		if part.Source == nil {
			break
		}
		if r.part, err = part.Source(r.part[:0], row); err != nil {
			return err
		}
		if inPath := bytes.IndexByte(r.text, '?') < 0; inPath && len(r.part) <= 2 && len(bytes.Trim(r.part, ".")) == 0 {
			return fmt.Errorf("placeholder {%s} is empty or consists only of dots, so the URL would refer to a different path", part.Name)
		}
		if row.Delete && len(r.part) == 0 {
			return fmt.Errorf("placeholder {%s} is empty, so the DELETE could remove other rows", part.Name)
		}
		r.text = append(r.text, strings.ReplaceAll(url.QueryEscape(string(r.part)), "+", "%20")...)
	}
	return nil
}

// addHeaders adds a line for each header that has a value.
func (r *router) addHeaders(row *sinks.Row) (err error) {
	for _, h := range r.headers {
		switch r.part, err = h.source(r.part[:0], row); {
		case row.Delete && row.Cells[h.index].Class == typed.Absent:
			return fmt.Errorf("column %q reads a field of the value, but a delete has only a key; derive the header from the key or from header(…)", headerPrefix+h.header)
		case errors.Is(err, bulk.ErrNil):
		case err != nil:
			return err
		case bytes.ContainsFunc(r.part, func(c rune) bool { return c < ' ' || c == 0x7f }) || len(bytes.Trim(r.part, " ")) < len(r.part):
			return fmt.Errorf("column %q contains a control character or a leading or trailing space, which an HTTP header cannot carry; use trim or toBase64", headerPrefix+h.header)
		default:
			r.text = fmt.Appendf(r.text, "%s: %s\n", h.header, r.part)
		}
	}
	return nil
}

func setHeaders(header http.Header, target bulk.Target) {
	for line := range strings.Lines(target.Headers) {
		name, value, _ := strings.Cut(line[:len(line)-1], ": ")
		header.Set(name, value)
	}
}
