package mapping

import (
	"testing"

	"forebay/sinks"
)

func TestDebeziumIsFoundBesideAndAfterManyOrdinaryRecords(t *testing.T) {
	p, err := Compile(Config{Fields: "json"})
	if err != nil {
		t.Fatal(err)
	}
	noticesAfter := func(count int, topic, value string) int {
		var rows sinks.Rows
		for range count {
			if err := p.MapRows(&sinks.Record{Topic: topic, Value: []byte(value)}, &rows); err != nil {
				t.Fatal(err)
			}
		}
		return len(p.Notices())
	}
	const ordinary, event = `{"id":1}`, `{"id":1,"__op":"c"}`
	if n := noticesAfter(3*examinedRecords, "busy", ordinary); n != 0 {
		t.Errorf("ordinary records give %d notices", n)
	}
	if n := noticesAfter(examineEvery, "busy", event); n != 1 {
		t.Errorf("a topic that has changed to events gives %d notices, want 1", n)
	}
	if n := noticesAfter(1, "quiet", event); n != 2 {
		t.Errorf("a single event of another topic makes %d notices, want 2", n)
	}
}
