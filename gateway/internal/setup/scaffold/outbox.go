package scaffold

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"forebay/internal/record"
)

// outbox describes the records of Debezium's outbox router, whose values are an application's own
// JSON. Its zero value stands for any other record.
type outbox struct {
	// payload is the expression that extracts the JSON if Connect's converter has written it as a
	// string, and "" otherwise. key is the expression for the record's key.
	payload, key string
}

// outboxOf recognizes an outbox event by the header id, which is too common to count alone.
func outboxOf(rec *record.Record) outbox {
	hasID := slices.ContainsFunc(rec.Headers, func(h record.Header) bool { return string(h.Key) == "id" })
	if !hasID {
		return outbox{}
	}
	var found outbox
	if text, expression := unquote("value", rec.Value); objectOf([]byte(text)) != nil {
		found.payload = expression
	}
	isFromDebezium := slices.ContainsFunc(rec.Headers, func(h record.Header) bool { return bytes.HasPrefix(h.Key, []byte("__debezium.")) })
	if found.payload == "" && !isFromDebezium {
		return outbox{}
	}
	found.key = "key"
	if _, expression := unquote("key", rec.Key); expression != "" {
		found.key = "key == nil ? nil : " + expression
	}
	return found
}

// unquote returns a string that Connect's JSON converter has written, with or without its schema,
// and the expression that reads it from a variable. Both are "" for other data.
func unquote(variable string, data []byte) (text, expression string) {
	expression = "json(" + variable + ")"
	if fields := objectOf(data); fields.has("schema") {
		data, expression = fields["payload"], expression+".payload"
	}
	if !bytes.HasPrefix(data, []byte(`"`)) || json.Unmarshal(data, &text) != nil {
		return "", ""
	}
	return text, expression
}

// columns returns the value of mapping.columns. The ID identifies the events that Debezium repeats.
func (o outbox) columns() string {
	return fmt.Sprintf(`[{ name = "outbox_id", value = 'header("id")', type = "string" }, { name = "outbox_key", value = '%s', type = "string" }]`, o.key)
}
