package httpin

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
)

const (
	jsonSpace = " \t\r\n"
	// recordSeparator begins each value of a JSON text sequence (RFC 7464).
	recordSeparator = "\x1e"
)

// jsonBody gives the elements of one array, or else each value. All keep their bytes, so no number
// is rounded.
func jsonBody(body []byte, take taker) *refusal {
	switch value := bytes.Trim(body, jsonSpace); {
	case len(value) == 0:
		return invalidJSON(body, 0)
	case !json.Valid(value):
		return jsonValues(body, jsonSpace, take)
	case value[0] == '[':
		return elements(value, take)
	default:
		return take(value)
	}
}

// jsonValues gives the values that follow one another, with bytes of space around them. Only
// objects may share a line, because text such as `200 512` is hardly meant as two records.
func jsonValues(body []byte, space string, take taker) *refusal {
	for previous, end := 0, 0; ; {
		start := len(body) - len(bytes.TrimLeft(body[end:], space))
		if start == len(body) {
			return nil
		}
		if end > 0 && !bytes.ContainsAny(body[end:start], "\r\n"+recordSeparator) && (body[previous] != '{' || body[start] != '{') {
			return invalidJSON(body, previous)
		}
		previous, end = start, valueEnd(body, start)
		if !json.Valid(body[start:end]) {
			return invalidJSON(body, start)
		}
		// In a sequence, only white space shows that a number is whole (RFC 7464, section 2.4).
		if last := body[end-1]; space != jsonSpace && '0' <= last && last <= '9' && (end == len(body) || begins(body[end:], recordSeparator)) {
			return refuse(http.StatusBadRequest, "the number at byte %d of the JSON sequence may be truncated: end each value with a line feed", start+1)
		}
		if refused := take(body[start:end]); refused != nil {
			return refused
		}
	}
}

// jsonFault counts the bytes up to the first fault. The decoder's own text would quote the body.
func jsonFault(b []byte) int {
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(b, new(struct{}))); ok {
		return int(syntax.Offset)
	}
	return 0
}

// invalidJSON names the first fault from a byte on.
func invalidJSON(body []byte, from int) *refusal {
	at := from + jsonFault(body[from:])
	return refuse(http.StatusBadRequest, "invalid JSON at byte %d (line %d) of the body: correct it, or add ?format=lines to store each line without validation",
		at, lineAt(body, max(at-1, 0)))
}

// valueEnd returns where the value that begins at start ends, if it is valid.
func valueEnd(b []byte, start int) int {
	i, depth := start, 0
	if c := b[i]; c != '"' && c != '[' && c != '{' {
		for i < len(b) && b[i] > ' ' && strings.IndexByte(",]}", b[i]) < 0 {
			i++
		}
		return i
	}
	for ; i < len(b); i++ {
		switch b[i] {
		case '"':
			for i++; i < len(b) && b[i] != '"'; i++ {
				if b[i] == '\\' {
					i++
				}
			}
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		}
		if depth == 0 {
			break
		}
	}
	return min(i+1, len(b))
}

// elements gives the elements of a valid array, or the names and values of a valid object in turn.
func elements(b []byte, take taker) *refusal {
	for i := 1; i < len(b)-1; i++ {
		if b[i] <= ' ' || b[i] == ',' || b[i] == ':' {
			continue
		}
		end := valueEnd(b, i)
		if refused := take(b[i:end]); refused != nil {
			return refused
		}
		i = end
	}
	return nil
}
