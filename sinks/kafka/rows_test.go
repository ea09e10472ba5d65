package kafka

import (
	"fmt"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

func TestTheMessagesOfARecordAreRefusedTogether(t *testing.T) {
	c := fakeCluster(t)
	topic := c.makeTopic(t, newName(), 1)
	s, err := newSink(c.settings(topic), compiled(t, sinks.Mapping{Each: "json(value)", Columns: []sinks.Column{
		{Name: "key", Value: "item.k"},
		{Name: "partition", Value: "item.p"},
		{Name: "timestamp", Value: "index + 1", Unit: "s"},
		{Name: "headers", Value: `{"h": "v"}`},
	}}))
	check(t, err)
	t.Cleanup(func() { _ = s.Close() })
	recs := sinktest.Records(0, 3)
	for i, value := range []string{`[{"k":"lost"},{"p":9}]`, `[]`, `[{"k":1.50},{"k":"b"}]`} {
		recs[i].Value = []byte(value)
	}
	refusedAre(t, deliver(t, opened(t, s), 1, recs), map[int64]string{0: "item at index 1"})
	got := ""
	for _, r := range c.committed(t, topic) {
		got += fmt.Sprintf("%s %s %d %s;", r.Key, r.Value, r.Timestamp.UnixMilli(), r.Headers)
	}
	if want := `1.5 {"k":1.50} 1000 [{h v}];b {"k":"b"} 2000 [{h v}];`; got != want {
		t.Errorf("the topic has %s, want %s", got, want)
	}
}

func TestASchemaIDStaysOnlyWithItsBytes(t *testing.T) {
	rec := record.Record{Key: []byte("k"), Value: []byte("[1]"), Headers: []record.Header{
		{Key: []byte("__key_schema_id"), Value: []byte("K")},
		{Key: []byte("__value_schema_id"), Value: []byte("V")},
		{Key: []byte("other"), Value: []byte("O")},
	}}
	kept := sinks.Column{Name: "header.__value_schema_id", Value: `header("__value_schema_id")`}
	for name, c := range map[string]struct {
		mapping sinks.Mapping
		want    string
	}{
		"the same bytes": {sinks.Mapping{Value: "value", Columns: []sinks.Column{{Name: "key", Value: "key"}}}, "KVO"},
		"another value":  {sinks.Mapping{Value: `"x"`}, "KO"},
		"an item":        {sinks.Mapping{Each: "json(value)"}, "KO"},
		"another key":    {sinks.Mapping{Columns: []sinks.Column{{Name: "key", Value: "offset"}}}, "VO"},
		"kept by name":   {sinks.Mapping{Value: `"x"`, Columns: []sinks.Column{kept}}, "KOV"},
	} {
		mapper, rows := compiled(t, c.mapping).Mapper, sinks.Rows{}
		b, err := newBuilder(&Settings{}, mapper)
		check(t, err)
		refused, err := sinks.ApplyAll(t.Context(), mapper, &rec, &rows)
		check(t, refused)
		check(t, err)
		m, err := b.build(&rows.List[0])
		check(t, err)
		got := ""
		for _, h := range m.Headers {
			got += string(h.Value)
		}
		if got != c.want {
			t.Errorf("%s: the headers have %s, want %s", name, got, c.want)
		}
	}
}
