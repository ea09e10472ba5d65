package recordview

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
)

func TestDecodedRecordsAreTruncatedOnlyAfterDecoding(t *testing.T) {
	l := newLog(t, 1)
	schema := `{"doc":"` + strings.Repeat("x", 2*glimpseBytes) + `"}`
	l.put("t", keyed("k", `{"schema":`+schema+`,"payload":"`+strings.Repeat("ö", glimpseBytes)+`"}`), keyed("k", `{"schema":`+schema+`,"payload":{"id":1}}`))
	got, err := New(l).Newest(t.Context(), "t", true)
	if err != nil || len(got.Records) != 2 {
		t.Fatal(got, err)
	}
	short, long := got.Records[0], got.Records[1].Decoded.Value
	if text := record.Reveal(short.Decoded.Value.Text); !short.Clipped || short.Decoded.Value.Clipped || short.Decoded.Key != nil || text != `{"id":1}` {
		t.Errorf("a short payload is %+v", short.Decoded.Value)
	}
	if text := record.Reveal(long.Text); !long.Clipped || text != `"`+strings.Repeat("ö", glimpseBytes/2-1) {
		t.Errorf("a long payload is %+v", long)
	}
}

func TestNewestRecordsOfATopic(t *testing.T) {
	l := newLog(t, 2)
	l.apply(state.Bases{At: at0, Bases: []record.Base{{Topic: "quiet", TopicID: topicID}}})
	newest := func(topic string) string {
		answer, err := New(l).Newest(t.Context(), topic, false)
		if err != nil {
			t.Fatal(err)
		}
		text := ""
		for _, r := range answer.Records {
			text += fmt.Sprintf("%d@%d ", r.Partition, r.Offset)
		}
		return text
	}
	for range 50 {
		l.apply(l.block(30, 1, 0, 1))
		l.apply(l.cut())
	}
	l.apply(l.block(2, 1, 1)) // in the open batch
	l.reads = 0
	if got, want := newest("t"), "1@1511 1@1510 0@1509 1@1509 0@1508 1@1508 0@1507 1@1507 0@1506 1@1506 "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := newest("quiet"); got != "" || l.reads > 4 {
		t.Errorf("a topic without records has %q, after %d reads in all", got, l.reads)
	}
	if _, err := New(l).Newest(t.Context(), "other", false); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("an unknown topic: %v", err)
	}
}
