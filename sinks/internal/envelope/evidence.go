package envelope

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// maxEncodedDecimal is the length in base64 of eight bytes, which hold 18 digits. Longer texts are
// more likely to be hashes or tokens.
const maxEncodedDecimal = 12

// Evidence says why a record appears to come from Debezium. It never quotes the record's data.
type Evidence struct {
	// Sign completes the sentence "The records have …". It is "" if nothing reveals Debezium.
	Sign string
	// Enveloped is true for a whole change event, and false for a flattened one.
	Enveloped bool
	// Outbox is true for an event of the outbox router, which is a plain row in Connect's envelope.
	Outbox bool
}

// Detector recognizes Debezium's events among records that are read as plain JSON. It runs for many
// records, so it rejects an ordinary field after a few comparisons. Its zero value is ready, and one
// goroutine uses it at a time.
type Detector struct {
	scanner jsonscan.Scanner
	key     []typed.Field
}

// Detect examines a record and the fields of its value.
func (d *Detector) Detect(rec *record.Record, fields []typed.Field) Evidence {
	var sign string
	hasEncoded := false
	for i := range fields {
		f := &fields[i]
		switch {
		case isMetadata(f.Name, f.Bytes):
			sign = "the field " + string(f.Name)
		case f.Class == typed.Text && string(f.Bytes) == "__debezium_unavailable_value":
			sign = "Debezium's placeholder for an unchanged value"
		case f.Class == typed.Text:
			hasEncoded = hasEncoded || looksLikeDecimal(f.Bytes)
		case f.Class != typed.JSON:
		case string(f.Name) == "source" && isChangeEvent(fields, f.Bytes):
			if bytes.Contains(f.Bytes, []byte(`"connector":"mongodb"`)) {
				return Evidence{} // the documents are text, which no setting decodes
			}
			return Evidence{Sign: "the fields op, source and after", Enveloped: true}
		case string(f.Name) == "schema" && Find(fields, "payload") != nil && bytes.Contains(f.Bytes, []byte(`"io.debezium.`)):
			return evidenceOfSchema(rec, f.Bytes, Find(fields, "payload"))
		case hasVariableScale(f.Bytes):
			sign = "a decimal that is encoded as scale and value"
		}
	}
	if sign == "" {
		sign = signOutsideValue(rec)
	}
	if sign == "" && hasEncoded && d.looksLikeTableRow(rec, fields) {
		sign = "values that look like base64-encoded decimals"
	}
	return Evidence{Sign: sign}
}

// evidenceOfSchema judges a value whose schema names Debezium's types. There is nothing to decode if
// the payload is the text of an outbox event, or contains MongoDB's documents as text.
func evidenceOfSchema(rec *record.Record, schema []byte, payload *typed.Field) Evidence {
	if !isObject(&payload.Value) || bytes.Contains(schema, []byte(`"io.debezium.connector.mongo`)) {
		return Evidence{}
	}
	isEnveloped := bytes.Contains(schema, []byte(`.Source"`))
	return Evidence{Sign: "a schema with Debezium types", Enveloped: isEnveloped, Outbox: !isEnveloped && hasOutboxID(rec)}
}

// hasOutboxID looks for the header that the outbox router adds.
func hasOutboxID(rec *record.Record) bool {
	return slices.ContainsFunc(rec.Headers, func(h record.Header) bool { return string(h.Key) == "id" })
}

// isMetadata recognizes the fields and headers that ExtractNewRecordState adds. Other producers use
// __op and __deleted too, but with other values.
func isMetadata(name, value []byte) bool {
	if len(name) < len(opField) || name[0] != '_' || name[1] != '_' {
		return false
	}
	switch string(name) {
	case opField:
		return len(value) == 1 && strings.Contains("crud", string(value))
	case deletedField:
		return string(value) == "true" || string(value) == "false"
	case "__lsn", "__txId", "__source_ts_ms", "__source_ts_us", "__source_ts_ns", "__source_connector", "__source_db",
		"__source_schema", "__source_table", "__source_snapshot", "__source_lsn", "__source_txId":
		return true
	}
	return false
}

func isChangeEvent(fields []typed.Field, source []byte) bool {
	return Find(fields, "op") != nil && Find(fields, "after") != nil && bytes.Contains(source, []byte(`"connector"`))
}

// hasVariableScale recognizes a VariableScaleDecimal, such as {"scale":2,"value":"B88="}, also as the
// first element of a list.
func hasVariableScale(document []byte) bool {
	rest, found := bytes.CutPrefix(bytes.TrimPrefix(document, []byte("[")), []byte(`{"scale":`))
	if !found {
		return false
	}
	rest, found = bytes.CutPrefix(bytes.TrimLeft(rest, "-0123456789"), []byte(`,"value":"`))
	value, _, closed := bytes.Cut(rest, []byte(`"}`))
	if !found || !closed || len(bytes.Trim(value, "0123456789")) == 0 {
		return false
	}
	_, err := base64.StdEncoding.Strict().AppendDecode(nil, value)
	return err == nil
}

// looksLikeDecimal accepts only padded base64, because many words are valid base64 without padding.
// It rejects encoded text, such as a page cursor.
func looksLikeDecimal(text []byte) bool {
	if len(text) == 0 || len(text) > maxEncodedDecimal || text[len(text)-1] != '=' {
		return false
	}
	var decoded [maxEncodedDecimal]byte
	n, err := base64.StdEncoding.Strict().Decode(decoded[:], text)
	return err == nil && slices.ContainsFunc(decoded[:n], func(b byte) bool { return b < ' ' || b > '~' })
}

// signOutsideValue examines the headers and the key.
func signOutsideValue(rec *record.Record) string {
	// The outbox router keeps Debezium's headers on an application's own JSON.
	for _, h := range rec.Headers {
		switch {
		case isMetadata(h.Key, h.Value):
			return "the header " + string(h.Key)
		case bytes.HasPrefix(h.Key, []byte("__debezium.")) && !hasOutboxID(rec):
			return "headers named __debezium.*"
		}
	}
	switch key := rec.Key; {
	case len(key) == 0 || key[0] != '{':
	case bytes.HasPrefix(key, []byte(`{"schema":`)) && bytes.Contains(key, []byte(`.Key"`)):
		return "a key with a Debezium schema name"
	case bytes.Contains(key, []byte(`"__dbz__`)):
		return "a key with a field named __dbz__*"
	}
	return ""
}

// looksLikeTableRow looks for signs that are too weak to count alone: metadata with a common name, or
// a topic named PREFIX.SCHEMA.TABLE with either a default schema or a primary key as the record's key.
func (d *Detector) looksLikeTableRow(rec *record.Record, fields []typed.Field) bool {
	topic := rec.SourceTopic()
	switch {
	case Find(fields, "__table") != nil, Find(fields, "__db") != nil, Find(fields, "__ts_ms") != nil:
		return true
	case strings.Count(topic, ".") < 2:
		return false
	case strings.Contains(topic, ".public."), strings.Contains(topic, ".dbo."):
		return true
	}
	d.scanner.Reset()
	var err error
	d.key, err = d.scanner.Object(d.key[:0], rec.Key)
	isForeign := func(k typed.Field) bool {
		f := Find(fields, string(k.Name))
		return f == nil || f.Int != k.Int || !bytes.Equal(f.Bytes, k.Bytes)
	}
	return err == nil && len(d.key) > 0 && len(d.key) <= maxKeyColumns && !slices.ContainsFunc(d.key, isForeign)
}

// maxKeyColumns is the limit of PostgreSQL and SQL Server. It bounds the comparisons for one record.
const maxKeyColumns = 32
