package httpin

import (
	"bytes"
	"context"
	"net/http"
)

const (
	// maxRecords bounds the records of a POST.
	maxRecords = 100_000
	// sliceBytes is the memory that a record takes beside its value.
	sliceBytes = 24
)

// records fills p with the records of a body. text is the body after its charset is converted.
func (s *share) records(ctx context.Context, q *envelope, body []byte, p *Post) (text []byte, refused *refusal) {
	if q.how.charset != "" {
		if body, refused = s.toUTF8(ctx, q.how.charset, body, q.maxBytes); refused != nil {
			return nil, refused
		}
	}
	switch {
	case q.event && len(body) == 0 && q.how.format != formatRaw:
		// Only a post with RecordKeys can have a null value.
		p.RecordKeys, p.Values = [][]byte{p.RecordKey}, [][]byte{nil}
	case q.how.format.isProxy():
		refused = s.produceRequest(ctx, q.how.format, body, p)
	case q.how.objects != nil:
		refused = s.csvObjects(ctx, q, body, p)
	default:
		refused = q.how.split(body, func(value []byte) *refusal { return s.add(ctx, &p.Values, value) })
	}
	if refused != nil {
		return nil, refused
	}
	if q.event && len(p.Values) == 0 { // data such as [] must not make the event vanish
		p.Values = [][]byte{body}
	}
	return body, nil
}

// add appends to a list that has an item for each record.
func (s *share) add(ctx context.Context, list *[][]byte, item []byte) *refusal {
	switch len(*list) {
	case maxRecords:
		return refuse(http.StatusRequestEntityTooLarge, "too many records: a request can contain at most %d; split the records across several requests", maxRecords)
	case cap(*list):
		size := min(max(4*cap(*list), 128), maxRecords)
		if refused := s.take(ctx, sliceBytes*int64(size-cap(*list))); refused != nil {
			return refused
		}
		*list = append(make([][]byte, 0, size), *list...)
	}
	*list = append(*list, item)
	return nil
}

// taker gets the pieces of a body in turn, until it refuses one. The pieces alias the body.
type taker func([]byte) *refusal

// split cuts a body into values. It may find a fault after it has given some.
func (how reading) split(body []byte, take taker) *refusal {
	if how.format == formatRaw || how.format == formatEvent {
		return take(body)
	}
	body, refused := bareText(body)
	if refused != nil {
		return refused
	}
	switch how.format {
	case formatJSON:
		return jsonBody(body, take)
	case formatJSONLines:
		return jsonValues(body, jsonSpace, take)
	case formatJSONSeq:
		return jsonValues(body, jsonSpace+recordSeparator, take)
	case formatCSV, formatTSV:
		return how.rows(body, take)
	default:
		return lines(body, take)
	}
}

// bareText returns the body without its byte order mark. It refuses what is plainly not UTF-8.
func bareText(body []byte) ([]byte, *refusal) {
	if begins(body, markUTF16LE) || begins(body, markUTF16BE) {
		return nil, refuse(http.StatusBadRequest, "the body is encoded as UTF-16: send UTF-8 or, if the receiver has bodies = 'declared', add charset=utf-16 to Content-Type")
	}
	return bytes.TrimPrefix(body, []byte(markUTF8)), refuseCompressed(body)
}

func refuseCompressed(body []byte) *refusal {
	switch {
	case begins(body, "\x1f\x8b"):
		return refuse(http.StatusBadRequest, "the body is compressed: add the header Content-Encoding: gzip")
	case begins(body, "\x28\xb5\x2f\xfd"):
		return refuse(http.StatusBadRequest, "the body is compressed: add the header Content-Encoding: zstd")
	}
	return nil
}

func begins(b []byte, prefix string) bool { return bytes.HasPrefix(b, []byte(prefix)) }

// lineAt returns the number of the line that holds a byte, from 1. In a body without LF, a CR ends
// a line.
func lineAt(body []byte, at int) int {
	end := []byte{'\n'}
	if !bytes.Contains(body, end) {
		end = []byte{'\r'}
	}
	return 1 + bytes.Count(body[:at], end)
}

// lines leaves out the line ends, LF or CRLF, and the empty lines.
func lines(body []byte, take taker) *refusal {
	for line := range bytes.Lines(body) {
		if line = bytes.TrimSuffix(bytes.TrimSuffix(line, []byte{'\n'}), []byte{'\r'}); len(line) == 0 {
			continue
		}
		if refused := take(line); refused != nil {
			return refused
		}
	}
	return nil
}
