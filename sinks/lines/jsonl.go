package lines

import (
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"

	"forebay/internal/record"
	"forebay/sinks"
)

func (e *Encoder) appendJSONL(dst []byte, row *sinks.Row) ([]byte, error) {
	rec := row.Record
	var err error
	dst = append(dst, '{')
	receiver, topic := record.SplitTopic(rec.Topic)
	if receiver != "" {
		if dst, err = appendString(append(dst, `"receiver":`...), []byte(receiver)); err != nil {
			return nil, fmt.Errorf("receiver: %w", err)
		}
		dst = append(dst, ',')
	}
	if dst, err = appendString(append(dst, `"topic":`...), []byte(topic)); err != nil {
		return nil, fmt.Errorf("topic: %w", err)
	}
	dst = append(dst, `,"partition":`...)
	dst = strconv.AppendInt(dst, int64(rec.Partition), 10)
	dst = append(dst, `,"offset":`...)
	dst = strconv.AppendInt(dst, rec.Offset, 10)
	dst = append(dst, `,"timestamp":`...)
	dst = strconv.AppendInt(dst, rec.Timestamp, 10)
	dst = append(dst, `,"key":`...)
	if dst, err = e.key.appendTo(dst, rec.Key); err != nil {
		return nil, fmt.Errorf("key: %w; %s", err, advice("keyEncoding", err))
	}
	dst = append(dst, `,"value":`...)
	if dst, err = e.value.appendTo(dst, row.Value); err != nil {
		return nil, fmt.Errorf("value: %w; %s", err, advice("valueEncoding", err))
	}
	dst = append(dst, `,"headers":[`...)
	for i := range rec.Headers {
		h := &rec.Headers[i]
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, '[')
		if dst, err = appendString(dst, h.Key); err != nil {
			return nil, fmt.Errorf("key of header %d: %w", i, err)
		}
		dst = append(dst, ',')
		if dst, err = e.header.appendTo(dst, h.Value); err != nil {
			// Truncate the key, because the reason for a refusal has a size limit.
			name := record.Private(fmt.Sprintf("%.24q", h.Key))
			return nil, fmt.Errorf("value of header %d (%s): %w; %s", i, name, err, advice("headerEncoding", err))
		}
		dst = append(dst, ']')
	}
	return append(dst, "]}\n"...), nil
}

// appendTo appends bytes as the value of a JSON field.
func (e Encoding) appendTo(dst, b []byte) ([]byte, error) {
	switch {
	case b == nil:
		return append(dst, "null"...), nil
	case e == Base64:
		dst = append(dst, '"')
		dst = appendBase64(dst, b)
		return append(dst, '"'), nil
	case e == JSON:
		return appendCompact(dst, b)
	case e == jsonOrText && utf8.Valid(b):
		if out, _, ok := compact(dst, b); ok {
			return out, nil
		}
	}
	return appendString(dst, b)
}

// advice names the encoding that can carry the refused bytes.
func advice(setting string, refusal error) string {
	if errors.Is(refusal, ErrNotUTF8) {
		return "set " + setting + ` = "base64" to store such data`
	}
	return "set " + setting + ` = "utf8" to store such data`
}
