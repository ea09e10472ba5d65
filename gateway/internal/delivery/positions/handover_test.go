package positions

import (
	"testing"

	"forebay/internal/record"
)

func TestAHandoverOmitsRecordsUntilTheirOffsetsGoBack(t *testing.T) {
	log, p := &fakeLeader{values: map[string]string{}, last: 10}, Partition{"t", 0}
	before, _ := AdoptedBy(log, "s")
	omits := before.Following("s")
	if omits(11) != nil {
		t.Fatal("records are omitted before the handover")
	}
	for _, next := range []int64{50, 40} { // an offset never falls
		if err := Adopt(t.Context(), log, "s", Offsets{p: {Next: next}}); err != nil {
			t.Fatal(err)
		}
	}
	below, at := &record.Record{Topic: "t", Offset: 49}, &record.Record{Topic: "t", Offset: 50}
	if !omits(11)(below) || omits(11)(at) {
		t.Error("the omission does not end at offset 50")
	}
	if err := EndOmitting(t.Context(), log, p); err != nil {
		t.Fatal(err)
	}
	if !omits(11)(below) || omits(12)(below) {
		t.Error("the omission does not end with the batch in which the offsets go back")
	}
}
