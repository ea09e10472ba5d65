package decoding

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"forebay/internal/record"
)

var errBinaryKey = errors.New("the key is binary and has no schema ID: set mapping.keySchemaFile in a sink of this topic")

// KeyFilter selects records by a key that a person has typed.
type KeyFilter struct {
	decoder *Decoder
	// encodings are the keys that match byte for byte: the text, and a number as Kafka's
	// LongSerializer and IntegerSerializer write it.
	encodings [][]byte
	// fields must all occur in a structured key.
	fields []keyField
}

// keyField is a scalar within a key. A wanted field without a name matches a field of any name.
type keyField struct{ name, text string }

// NewKeyFilter accepts a single value, which matches the whole key or any of its fields, or a JSON
// object, which matches a key that has all of the object's fields.
func (d *Decoder) NewKeyFilter(text string) *KeyFilter {
	f := &KeyFilter{decoder: d, encodings: [][]byte{[]byte(text)}, fields: []keyField{{text: text}}}
	if fields := jsonFields([]byte(text)); strings.HasPrefix(text, "{") && len(fields) > 0 {
		f.fields = fields
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		f.encodings = append(f.encodings, binary.BigEndian.AppendUint64(nil, uint64(n)))
		if int64(int32(n)) == n {
			f.encodings = append(f.encodings, binary.BigEndian.AppendUint32(nil, uint32(n)))
		}
	}
	return f
}

// Matches reports whether a record has the key. An error explains why its key cannot be compared.
func (f *KeyFilter) Matches(ctx context.Context, rec *record.Record) (bool, error) {
	if slices.ContainsFunc(f.encodings, func(key []byte) bool { return bytes.Equal(key, rec.Key) }) {
		return true, nil
	}
	decoded, err := f.decoder.Decode(ctx, rec, Key)
	switch {
	case err != nil:
		return false, fmt.Errorf("cannot decode the key: %w", err)
	case decoded.JSON != nil:
		return f.occursIn(decoded.JSON), nil
	case isBinary(rec.Key) && !mayBeNumber(rec.Key):
		return false, errBinaryKey
	}
	return f.occursIn(rec.Key), nil
}

func isBinary(key []byte) bool {
	return !utf8.Valid(key) || bytes.ContainsFunc(key, func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\r\n", r) })
}

func mayBeNumber(key []byte) bool { return len(key) == 4 || len(key) == 8 }

func (f *KeyFilter) occursIn(key []byte) bool {
	// Most keys are rejected without parsing them, unless an escape could disguise the text.
	if !bytes.Contains(key, []byte(f.fields[0].text)) && bytes.IndexByte(key, '\\') < 0 {
		return false
	}
	fields := append(jsonFields(key), structFields(string(key))...)
	for _, wanted := range f.fields {
		isWanted := func(has keyField) bool {
			return has.text == wanted.text && (wanted.name == "" || wanted.name == has.name)
		}
		if !slices.ContainsFunc(fields, isWanted) {
			return false
		}
	}
	return true
}

// jsonFields lists the scalars of a JSON document at any depth. It returns nil for other text.
func jsonFields(doc []byte) (fields []keyField) {
	if !jsontext.Value(doc).IsValid() {
		return nil
	}
	tokens := jsontext.NewDecoder(bytes.NewBuffer(doc))
	for name := ""; ; {
		token, err := tokens.ReadToken()
		if err != nil {
			return fields
		}
		within, read := tokens.StackIndex(tokens.StackDepth())
		switch kind := token.Kind(); {
		case kind == '"' && within == '{' && read%2 == 1:
			name = token.String()
		case kind == '"', kind == '0', kind == 't', kind == 'f':
			fields = append(fields, keyField{name, token.String()})
		}
	}
}

// structFields reads a key such as Struct{id=4711}, which Kafka Connect's StringConverter writes. It
// returns nil for other text.
func structFields(key string) (fields []keyField) {
	list, isStruct := strings.CutPrefix(key, "Struct{")
	if !isStruct {
		return nil
	}
	for field := range strings.SplitSeq(strings.TrimSuffix(list, "}"), ",") {
		name, text, _ := strings.Cut(field, "=")
		fields = append(fields, keyField{name, text})
	}
	return fields
}
