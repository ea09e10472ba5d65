package config_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
)

func TestKeysHaveTheirTypesAndDefaults(t *testing.T) {
	keys := config.Keys(builtInKinds())
	plain := func(kind string) config.Type { return config.Type{Kind: kind} }
	of := func(kind, element string) config.Type { return config.Type{Kind: kind, Element: new(plain(element))} }
	for _, want := range []config.Key{
		{Name: "node.dataDir", Type: plain("string")},
		{Name: "node.token", Type: plain("secret")},
		{Name: "cluster.peers", Type: of("map", "string")},
		{Name: "cluster.tls.ca", Type: plain("string")},
		{Name: "wal.retention", Type: plain("duration"), Default: `"24h"`},
		{Name: "wal.maxBytes", Type: plain("size"), Default: `"50GiB"`},
		{Name: "receiver.kafka.brokers", Type: of("list", "string")},
		{Name: "batch.maxRecords", Type: plain("integer"), Default: "10000000"},
		{Name: "sinks.NAME.backoff.max", Type: plain("duration"), Default: `"30s"`},
		{Name: "sinks.NAME.mapping.columns", Type: of("list", "table")},
		{Name: "sinks.NAME.mapping.columns[].name", Type: plain("string")},
		{Name: "sinks.NAME.file.format", Type: plain("string"), Default: `"jsonl"`},
		{Name: "sinks.NAME.sqlite.create", Type: plain("boolean"), Default: "true"},
		{Name: "sinks.NAME.stdout.keyEncoding", Type: plain("string")},
	} {
		if !slices.ContainsFunc(keys, func(key config.Key) bool { return reflect.DeepEqual(key, want) }) {
			t.Errorf("%+v is missing", want)
		}
	}
}

func TestEachListedKeyIsKnown(t *testing.T) {
	for _, key := range config.Keys(builtInKinds()) {
		text := fmt.Sprintf("%s = 1979-05-27", key.Name) // no key takes a date
		if list, inner, ok := strings.Cut(text, "[]."); ok {
			text = fmt.Sprintf("%s = [{ %s }]", list, inner)
		}
		_, err := config.Parse("a.toml", []byte(text), builtInKinds())
		wantWords(t, err, strings.Replace(key.Name, "[]", "[0]", 1)+": expected ")
	}
}
