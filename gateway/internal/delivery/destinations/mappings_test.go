package destinations

import (
	"hash/crc32"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/sinks"
)

func TestEachKeyOfAMappingChangesItsChecksum(t *testing.T) {
	t.Parallel()
	// Without the optional keys, the text is that of the first stored checksums.
	plain := &sinks.Mapping{When: "w", Columns: []sinks.Column{{Name: "n", Value: "v"}}}
	if got, want := checksumOf(&config.Sink{Mapping: plain}), crc32.ChecksumIEEE([]byte(`"w""""n""v"`)); got != want {
		t.Errorf("the checksum is %d, want %d", got, want)
	}
	seen := map[uint32]string{}
	for key, m := range map[string]*sinks.Mapping{
		"none":     nil,
		"when":     {When: "x"},
		"value":    {Value: "x"},
		"fields":   {Fields: "x"},
		"unwrap":   {Unwrap: "x"},
		"each":     {Each: "x"},
		"nils":     {Nils: "x"},
		"timeZone": {TimeZone: "x"},
		"offsets":  {TimeOffsets: "drop"},
		"jsonText": {JSONText: "document"},
		"points":   {Fractions: "keep"},
		"the key":  {RecordKey: "ignore"},
		"include":  {Include: []string{"x"}},
		"exclude":  {Exclude: []string{"x"}},
		"mask":     {Mask: sinks.FieldTexts{"x": "y"}},
		"rename":   {Rename: sinks.FieldTexts{"x": "y"}},
		"hash":     {Hash: []string{"x"}, HashKey: "one"},
		"hashKey":  {Hash: []string{"x"}, HashKey: "two"},
		"flatten":  {Flatten: "x"},
		"unions":   {Unions: "tagged"},
		"convert":  {Convert: []sinks.Column{{Name: "n"}}},
		"its type": {Convert: []sinks.Column{{Name: "n", Type: "x"}}},
		"connect":  {Unions: "connect"},
		"types":    {LogicalTypes: "connect"},
		"by name":  {MatchFields: "name"},
		"a file":   {SchemaFile: "x", SchemaTexts: []sinks.SchemaText{{Text: "one"}}},
		"its text": {SchemaFile: "x", SchemaTexts: []sinks.SchemaText{{Text: "two"}}},
		"name":     {Columns: []sinks.Column{{Name: "n"}}},
		"type":     {Columns: []sinks.Column{{Name: "n", Type: "x"}}},
		"unit":     {Columns: []sinks.Column{{Name: "n", Unit: "x"}}},
	} {
		sum := checksumOf(&config.Sink{Mapping: m})
		if other, twice := seen[sum]; twice {
			t.Errorf("%s and %s have one checksum", key, other)
		}
		seen[sum] = key
	}
}
