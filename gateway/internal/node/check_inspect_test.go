package node

import (
	"os"
	"testing"

	"forebay/sinks"
)

func TestValidateLooksIntoADirectory(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ file, words string }{
		"batches without an owner": {"new/batch-0-00000000000000000007.jsonl", "but no owner file (.forebay.json)"},
		"a batch that is ahead":    {"files/batch-0-00000000000000000007.jsonl", sinks.ErrAhead.Error()},
		"a cursor that is ahead":   {"files/cursor-0", sinks.ErrAhead.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := ranOnce(t)
			p.sinks += p.fileSink("new", "")
			if err := os.Mkdir(p.path("new"), 0o750); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(p.path(c.file), []byte("0-00000000000000000007\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			p.wantRefused(t, c.words)
		})
	}
}
