package debezium

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
)

// The real Debezium for MySQL writes the recorded events.
func TestShopRecording(t *testing.T) {
	live := LiveShop(t)
	if *update {
		saveShop(t, live)
		return
	}
	varying := regexp.MustCompile(`"(ts_[mun]s|pos|thread|gtid)":[^,}]+`)
	stable := cmp.Transformer("stable", func(b []byte) string { return varying.ReplaceAllString(string(b), "") })
	if diff := cmp.Diff(RecordedShop(t), live, stable); diff != "" {
		t.Errorf("the recording differs: run with -update (-recorded +live)\n%s", diff)
	}
}

// A file of JSON could easily confuse a tombstone with the value null.
func TestFlatFormatsKeepTheirDeletes(t *testing.T) {
	products := RecordedShop(t).Table(t, Products)
	for format, deletes := range map[Format]func(record.Record) bool{
		FlatTombstone: func(r record.Record) bool { return r.Value == nil },
		FlatRewrite:   func(r record.Record) bool { return bytes.Contains(r.Value, []byte(`"__deleted":"true"`)) },
		FlatNull:      func(r record.Record) bool { return string(r.Value) == "null" },
	} {
		if !slices.ContainsFunc(products.Events[format], deletes) {
			t.Errorf("%s lacks its delete", format)
		}
	}
}

func saveShop(t *testing.T, shop Shop) {
	t.Helper()
	var tables, events bytes.Buffer
	for _, table := range shop.Tables {
		check(t, json.NewEncoder(&tables).Encode(table))
		for _, format := range table.formats() {
			for _, r := range table.Events[format] {
				check(t, json.NewEncoder(&events).Encode(event{r.Topic, r.Key, r.Value}))
			}
		}
	}
	save(t, shopTables, tables.Bytes())
	save(t, shopEvents, events.Bytes())
}
