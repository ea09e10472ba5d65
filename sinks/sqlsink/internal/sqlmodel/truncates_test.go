package sqlmodel

import (
	"testing"

	"forebay/sinks"
)

func TestTruncatesRejectsAConditionThatWouldDropThem(t *testing.T) {
	for when, wantRejected := range map[string]bool{
		``:                                  false,
		`source.table == "row"`:             false,
		`op in ["d", "t"] || row.shop == 7`: false,
		`op == "d" || row.shop == 7`:        true,
		`key != nil`:                        true,
	} {
		target, isRejected := Target{Mode: Upsert, Truncates: TruncatesApply}, false
		target.validateTruncates(&sinks.Mapping{Unwrap: "debezium", When: when}, func(string, string, ...any) { isRejected = true })
		if isRejected != wantRejected {
			t.Errorf("when = %q: rejected is %t, want %t", when, isRejected, wantRejected)
		}
	}
}
