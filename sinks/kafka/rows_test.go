package kafka

import (
	"fmt"
	"testing"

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
	refusedAre(t, deliver(t, opened(t, s), 1, recs), map[int64]string{0: "the item at index 1"})
	got := ""
	for _, r := range c.committed(t, topic) {
		got += fmt.Sprintf("%s %s %d %s;", r.Key, r.Value, r.Timestamp.UnixMilli(), r.Headers)
	}
	if want := `1.5 {"k":1.50} 1000 [{h v}];b {"k":"b"} 2000 [{h v}];`; got != want {
		t.Errorf("the topic has %s, want %s", got, want)
	}
}
