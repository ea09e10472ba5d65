package hold

import "testing"

func TestTheReleasedTextsAreUnderstood(t *testing.T) {
	for text, want := range map[string]struct {
		reason Reason
		byLog  bool
	}{
		"":                                      {},
		"maxRate":                               {Reason{Limit: "maxRate"}, false},
		"wal.maxBytes":                          {Reason{Limit: MaxBytes}, true},
		"wal.maxBatches":                        {Reason{Limit: MaxBatches}, true},
		"wal.minFree":                           {Reason{Limit: MinFree}, true},
		NoInodes:                                {Reason{MinFree, "the disk has no inodes left"}, true},
		"wal.minFree of others: n2, n3 is away": {Reason{Others, "n2, n3 is away"}, true},
	} {
		if got := Parse(text); got != want.reason || got.ByLog() != want.byLog || got.String() != text {
			t.Errorf("%q is read as %#v, by the log: %v", text, got, got.ByLog())
		}
	}
}
