package kafka

import (
	"bytes"
	"context"
	"encoding/json"
	"unicode/utf8"

	"forebay/sinks"
)

// previewLine is a message as `forebay mapping test` shows it.
type previewLine struct {
	Topic string `json:"topic"`
	// Partition is nil if it depends on the number of the topic's partitions.
	Partition *int32   `json:"partition,omitempty"`
	Timestamp int64    `json:"timestamp"`
	Key       any      `json:"key"`
	Value     any      `json:"value"`
	Headers   [][2]any `json:"headers,omitempty"`
}

// Preview shows each message as JSON. It asks no broker, so the rules of the topics play no part.
func (s *Sink) Preview(context.Context) (sinks.Preview, error) {
	line := func(dst []byte, row *sinks.Row) ([]byte, error) {
		m, err := s.builder.build(row)
		if err != nil {
			return dst, err
		}
		shown := previewLine{Topic: m.Topic, Timestamp: m.Timestamp.UnixMilli(), Key: readable(m.Key), Value: readable(m.Value)}
		if m.partition >= 0 {
			shown.Partition = &m.partition
		}
		for _, h := range m.Headers {
			shown.Headers = append(shown.Headers, [2]any{readable([]byte(h.Key)), readable(h.Value)})
		}
		out := bytes.NewBuffer(dst)
		encoder := json.NewEncoder(out)
		encoder.SetEscapeHTML(false)
		err = encoder.Encode(shown)
		return out.Bytes(), err
	}
	return sinks.Preview{Mapper: s.env.Mapper, Line: line, Rows: &sinks.Rows{StoresNil: true}}, nil
}

// readable returns bytes as text, or as {"base64":…} if they are not valid UTF-8.
func readable(data []byte) any {
	switch {
	case data == nil:
		return nil
	case utf8.Valid(data):
		return string(data)
	}
	return map[string][]byte{"base64": data}
}
