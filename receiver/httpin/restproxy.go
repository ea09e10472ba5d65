package httpin

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
)

// The content types of version 2 of Confluent's REST Proxy.
const (
	proxyTypes  = "application/vnd.kafka"
	proxyJSON   = proxyTypes + ".json.v2+json"
	proxyBinary = proxyTypes + ".binary.v2+json"
	proxyAnswer = proxyTypes + ".v2+json"
)

// toProxy reports whether the sender takes the receiver for a REST Proxy.
func (d *declaration) toProxy() bool {
	return d.named == "" && !d.event && strings.HasPrefix(d.media, proxyTypes)
}

func proxyFormat(media string) (format, *refusal) {
	switch media {
	case proxyJSON:
		return formatProxyJSON, nil
	case proxyBinary:
		return formatProxyBinary, nil
	}
	return "", refuse(http.StatusUnsupportedMediaType, "unsupported REST Proxy content type %.60q: use %s, or encode the records yourself and use %s", media, proxyJSON, proxyBinary)
}

// produceRequest fills p with the keys and values of a produce request.
func (s *share) produceRequest(ctx context.Context, f format, body []byte, p *Post) *refusal {
	if p.RecordKey != nil {
		return refuse(http.StatusBadRequest, "the key parameter is not allowed in a REST Proxy request: set the key in each record instead")
	}
	list, refused := producedList(body)
	if refused == nil {
		refused = s.take(ctx, int64(len(list)))
	}
	if refused != nil {
		return refused
	}
	// No key or value is longer than its JSON, so the buffer never grows.
	data := embedded{format: f, buffer: bytes.NewBuffer(make([]byte, 0, len(list)))}
	return elements(list, func(object []byte) *refusal {
		key, value, refused := data.record(object)
		if refused != nil {
			return refuse(refused.code, "record %d of the REST Proxy request %s", len(p.Values)+1, refused.Reason)
		}
		if refused := s.add(ctx, &p.RecordKeys, key); refused != nil {
			return refused
		}
		return s.add(ctx, &p.Values, value)
	})
}

// producedList returns the request's array of records.
func producedList(body []byte) ([]byte, *refusal) {
	body, refused := bareText(body)
	if refused != nil {
		return nil, refused
	}
	if !json.Valid(body) {
		return nil, refuse(http.StatusBadRequest, "the REST Proxy request is not valid JSON (error at byte %d)", jsonFault(body))
	}
	// The proxy itself ignores the schemas in these two formats.
	found, refused := fieldsOf(bytes.TrimSpace(body), "records", "key_schema", "key_schema_id", "value_schema", "value_schema_id")
	if refused != nil {
		return nil, refuse(refused.code, "the REST Proxy request %s", refused.Reason)
	}
	if list := found[0]; begins(list, "[") && !begins(bytes.TrimSpace(list[1:]), "]") {
		return list, nil
	}
	return nil, refuse(http.StatusUnprocessableEntity, "the REST Proxy request requires a records field that contains an array of at least one record")
}

// fieldsOf returns the named fields of a valid JSON value, with nil for a missing or null one. It
// refuses other fields and repeated ones, whose content would be lost. The reason lacks a subject.
func fieldsOf(object []byte, names ...string) ([][]byte, *refusal) {
	if object[0] != '{' {
		return nil, refuse(http.StatusUnprocessableEntity, "is not a JSON object")
	}
	found := make([][]byte, len(names))
	var name []byte
	isName := false
	return found, elements(object, func(piece []byte) *refusal {
		if isName = !isName; isName {
			name = unquoted(piece)
			return nil
		}
		switch i := slices.Index(names, string(name)); {
		case i >= 0 && found[i] != nil:
			return refuse(http.StatusUnprocessableEntity, "contains the field %s more than once", name)
		case string(piece) == "null":
		case i < 0:
			return refuse(http.StatusUnprocessableEntity, "contains the field %s, which cannot be stored: omit it", forSender(string(name)))
		default:
			found[i] = piece
		}
		return nil
	})
}

// unquoted returns the text of a valid JSON string.
func unquoted(quoted []byte) []byte {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	var text string
	_ = json.Unmarshal(quoted, &text)
	return []byte(text)
}

// embedded decodes the keys and values of one request into one buffer.
type embedded struct {
	format format
	buffer *bytes.Buffer
}

// record reads one record. The reason of a refusal lacks a subject.
func (e embedded) record(object []byte) (key, value []byte, refused *refusal) {
	found, refused := fieldsOf(object, "key", "value", "partition")
	if refused != nil {
		return nil, nil, refused
	}
	key, keyOK := e.decode(found[0])
	value, valueOK := e.decode(found[1])
	switch {
	case found[2] != nil:
		refused = refuse(http.StatusUnprocessableEntity, "specifies a partition, which clients cannot choose: omit it")
	case !keyOK:
		refused = refuse(http.StatusBadRequest, "has a key that is not a valid base64 string")
	case !valueOK:
		refused = refuse(http.StatusBadRequest, "has a value that is not a valid base64 string")
	case len(key) > maxRecordKey:
		refused = refuse(http.StatusUnprocessableEntity, "has a key longer than %d bytes", maxRecordKey)
	}
	return key, value, refused
}

func (e embedded) decode(field []byte) (data []byte, ok bool) {
	start := e.buffer.Len()
	var err error
	switch {
	case field == nil:
		return nil, true
	case e.format == formatProxyJSON:
		// As in the proxy, white space does not make another key.
		err = json.Compact(e.buffer, field)
	case field[0] != '"':
		return nil, false
	default:
		data, err = base64.RawStdEncoding.AppendDecode(e.buffer.AvailableBuffer(), bytes.TrimRight(unquoted(field), "=\r\n"))
		e.buffer.Write(data)
	}
	return e.buffer.Bytes()[start:], err == nil
}

// expectsProxy reports whether a request gets its answer in the proxy's form. It also works for a
// request that was refused before its address was read.
func expectsProxy(r *http.Request, settings *Settings) bool {
	if !settings.Declared || !strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), proxyTypes) {
		return false
	}
	d := declarationOf(r.Header, format(r.URL.Query().Get("format")), "")
	return d.toProxy()
}

// proxyError is the proxy's form of an error, with the field stored of our own.
type proxyError struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
	Stored  string `json:"stored"`
}

// answerAsProxy writes the offsets one by one, because they can be much larger than the request.
func answerAsProxy(w http.ResponseWriter, r *http.Request, ok *stored, refused *refusal) {
	w.Header().Set("Content-Type", proxyAnswer)
	if refused != nil {
		w.WriteHeader(refused.code)
		_ = json.NewEncoder(w).Encode(proxyError{proxyCode(r, refused.code), refused.Reason, refused.Stored})
		return
	}
	_, err := io.WriteString(w, `{"offsets":[`)
	for i, comma := 0, ""; i < ok.Records && err == nil; i, comma = i+1, "," {
		_, err = fmt.Fprintf(w, `%s{"partition":%d,"offset":%d,"error_code":null,"error":null}`, comma, *ok.Partition, *ok.Offset+int64(i))
	}
	_, _ = io.WriteString(w, `],"key_schema_id":null,"value_schema_id":null}`+"\n")
}

// proxyCode returns the proxy's own code for a status, or else the status.
func proxyCode(r *http.Request, status int) int {
	switch status {
	case http.StatusUnauthorized:
		return 40101
	case http.StatusForbidden:
		return 40301
	case http.StatusNotFound:
		if namesPartition(r.URL.Path) {
			return 40402
		}
		return 40401
	}
	return status
}
