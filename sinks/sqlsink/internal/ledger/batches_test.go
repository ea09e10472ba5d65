package ledger

import "testing"

func TestOnlyAKnownCommitMakesABatchCertainlyNew(t *testing.T) {
	const seq = 6
	for name, c := range map[string]struct {
		known Progress
		want  bool
	}{
		"after Open":                      {Progress{FirstNew: seq}, false},
		"after a commit":                  {Progress{Committed: 5}, true},
		"after a retry that committed":    {Progress{Committed: 5, Failed: 5}, true},
		"after a failure of this batch":   {Progress{Committed: 5, Failed: 6}, false},
		"after a batch that was given up": {Progress{Committed: 4, Failed: 5}, false},
		"when it is redelivered":          {Progress{Committed: 6}, false},
	} {
		if got := c.known.isCertainlyNew(seq); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
