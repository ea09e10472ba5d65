package httpin

import (
	"bytes"
	"encoding/json"
	"errors"
	"mime"
	"net/http"
	"strings"
)

const (
	// maxRecords bounds the records of a POST.
	maxRecords = 100_000
	// sliceBytes is the memory that a record takes beside its value.
	sliceBytes = 24
)

// The ways to split a body into records.
const (
	formatLines = "lines"
	formatJSON  = "json"
	formatRaw   = "raw"
)

// formatOf returns the format that the query names, or else that of the content type.
func formatOf(named, contentType string) (string, *refusal) {
	switch named = strings.ToLower(named); named {
	case formatLines, formatJSON, formatRaw:
		return named, nil
	case "":
	default:
		return "", refuse(http.StatusBadRequest, "format %.40q is not known: use lines, json or raw", named)
	}
	media, _, _ := mime.ParseMediaType(contentType)
	switch media {
	// curl sends the last of these types by default.
	case "application/x-ndjson", "application/ndjson", "application/jsonl", "application/x-jsonlines",
		"application/jsonlines", "text/plain", "text/csv", "application/x-www-form-urlencoded":
		return formatLines, nil
	case "application/json":
		return formatJSON, nil
	case "multipart/form-data":
		return "", refuse(http.StatusUnsupportedMediaType, "a form is not taken apart: send the records as the body, as `curl --data-binary @FILE` does")
	}
	switch {
	case contentType == "":
		return formatLines, nil
	case media == "":
		return "", refuse(http.StatusUnsupportedMediaType, "Content-Type %.40q cannot be read: use text/plain, application/json or application/octet-stream", contentType)
	case strings.HasSuffix(media, "+json"):
		return formatJSON, nil
	}
	return formatRaw, nil
}

// splitter finds the records of a body. It calls each for every record, until that returns false.
// The records alias the body.
type splitter func(body []byte, each func([]byte) bool)

// check returns the body without its byte order mark, and the splitter for it.
func check(format string, body []byte) ([]byte, splitter, *refusal) {
	if format == formatRaw {
		return body, whole, nil
	}
	has := func(prefix string) bool { return bytes.HasPrefix(body, []byte(prefix)) }
	switch {
	case has("\x1f\x8b"):
		return nil, nil, refuse(http.StatusBadRequest, "the body is compressed: add the header Content-Encoding: gzip")
	case has("\x28\xb5\x2f\xfd"):
		return nil, nil, refuse(http.StatusBadRequest, "the body is compressed: add the header Content-Encoding: zstd")
	case has("\xff\xfe"), has("\xfe\xff"):
		return nil, nil, refuse(http.StatusBadRequest, "the body is UTF-16: send UTF-8")
	}
	body = bytes.TrimPrefix(body, []byte("\xef\xbb\xbf"))
	if format == formatLines {
		return body, lines, nil
	}
	if !json.Valid(body) {
		// The decoder's own text would quote the body.
		at := int64(0)
		if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(body, new(struct{}))); ok {
			at = syntax.Offset
		}
		return nil, nil, refuse(http.StatusBadRequest, "the body is no valid JSON at byte %d: for one value per line, use Content-Type application/x-ndjson", at)
	}
	if body = bytes.TrimSpace(body); body[0] == '[' {
		return body, elements, nil
	}
	return body, whole, nil
}

func whole(body []byte, each func([]byte) bool) { each(body) }

// lines leaves out the line ends, LF or CRLF, and the empty lines.
func lines(body []byte, each func([]byte) bool) {
	for line := range bytes.Lines(body) {
		line = bytes.TrimSuffix(bytes.TrimSuffix(line, []byte{'\n'}), []byte{'\r'})
		if len(line) > 0 && !each(line) {
			return
		}
	}
}

// elements splits a valid JSON array. Each element keeps its bytes, so no number is rounded.
func elements(body []byte, each func([]byte) bool) {
	depth, start := 0, 1
	for i := 1; i < len(body); i++ {
		switch c := body[i]; {
		case c == '"':
			for i++; body[i] != '"'; i++ {
				if body[i] == '\\' {
					i++
				}
			}
		case c == '[' || c == '{':
			depth++
		case depth > 0 && (c == ']' || c == '}'):
			depth--
		case depth == 0 && (c == ',' || c == ']'):
			if element := bytes.TrimSpace(body[start:i]); len(element) > 0 && !each(element) {
				return
			}
			start = i + 1
		}
	}
}

// values splits a body into the values of its records.
func (s *share) values(r *http.Request, format string, body []byte) ([][]byte, *refusal) {
	body, split, refused := check(format, body)
	if refused != nil {
		return nil, refused
	}
	var values [][]byte
	split(body, func(value []byte) bool {
		if len(values) == maxRecords {
			refused = refuse(http.StatusRequestEntityTooLarge, "a POST holds at most %d records: send several", maxRecords)
		} else if len(values) == cap(values) {
			size := min(max(4*cap(values), 128), maxRecords)
			if refused = s.take(r.Context(), sliceBytes*int64(size-cap(values))); refused == nil {
				values = append(make([][]byte, 0, size), values...)
			}
		}
		if refused == nil {
			values = append(values, value)
		}
		return refused == nil
	})
	return values, refused
}
