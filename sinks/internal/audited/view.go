package audited

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"forebay/internal/readback"
	"forebay/sinks/internal/byname"
)

// FieldsOf returns the top-level fields of a JSON object. ok is false for any other text.
func FieldsOf(document []byte) (values []readback.Value, ok bool) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(document, &fields) != nil || fields == nil {
		return nil, false
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		values = append(values, JSONValue(name, fields[name]))
	}
	return values, true
}

// JSONValue returns the value for a JSON text. Its digest ignores what Java's libraries change when
// they write a document again: spaces, escapes, the order of members, null members, and the spelling
// of a fraction. It still distinguishes 20 from 20.0, because readers infer types from the point.
func JSONValue(column string, text []byte) readback.Value {
	v := readback.Value{Column: column, Text: string(text), Digest: xxhash.Sum64(text), Open: byname.IsOrigin(column)}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var tree any
	if json.Valid(text) && decoder.Decode(&tree) == nil {
		v.Digest = digestTree(tree)
	}
	return v
}

func digestTree(node any) uint64 {
	var d readback.Digest
	switch node := node.(type) {
	case nil:
		return 0
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(node)) {
			if node[name] != nil {
				d.Bytes('{', []byte(name))
				d.Number(':', digestTree(node[name]))
			}
		}
	case []any:
		d.Number('[', 0)
		for _, element := range node {
			d.Number(',', digestTree(element))
		}
	case json.Number:
		text := string(node)
		if f, err := node.Float64(); err == nil && strings.ContainsAny(text, ".eE") {
			text = strconv.FormatFloat(f, 'e', -1, 64)
		}
		d.Bytes('0', []byte(text))
	case string:
		d.Bytes('"', []byte(node))
	case bool:
		d.Bytes('?', strconv.AppendBool(nil, node))
	}
	return d.Take()
}
