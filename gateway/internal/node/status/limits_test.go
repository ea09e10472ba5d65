package status

import (
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/notice"
)

func TestALimitIsReportedBeforeItIsReached(t *testing.T) {
	parked := func(bytes int64) []notice.Notice {
		shares := map[string]int64{"a": 10, "b": bytes - 50, "c": 10, "d": 10, "e": 10, "f": 10}
		return parkedUse{bytes: bytes, limit: 1000, bySink: shares}.warnings()
	}
	waiting := func(batches uint64) []notice.Notice {
		return batchWarnings([]api.Sink{{Name: "fast", Behind: 1}, {Name: "slow", Behind: batches}})
	}
	for name, c := range map[string]struct {
		below, at []notice.Notice
		code      notice.Code
		words     string
	}{
		"parked records":       {parked(799), parked(800), notice.ParkedNearLimit, "80% of their limit of 1000B (sink b 75%, sink a 1%, sink c 1%, sink d 1%, sink e 1%, and 1 more)"},
		"waiting batches":      {waiting(159_999), waiting(160_000), notice.BatchesNearLimit, "sink slow"},
		"values of few sinks":  {valueWarnings(200, 3), valueWarnings(199, 3), notice.ValuesNearLimit, "fewer than 200"},
		"values of many sinks": {valueWarnings(330, 330), valueWarnings(329, 330), notice.ValuesNearLimit, "fewer than 330"},
	} {
		if len(c.below) > 0 {
			t.Errorf("%s: a warning is too early: %v", name, c.below)
		}
		if len(c.at) != 1 || c.at[0].Code != c.code || !strings.Contains(c.at[0].Message, c.words) {
			t.Errorf("%s: got %v, want %s with %q", name, c.at, c.code, c.words)
		}
	}
}
