package replicate

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"forebay/internal/storage/lanefile"
)

// TestTermAndVoteAreMadeAnew: the only voter has lost its term and vote. It keeps its whole log,
// and continues in a term that it cannot have used before. The old file is kept.
func TestTermAndVoteAreMadeAnew(t *testing.T) {
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	path := filepath.Join(cfg.Dir, lanefile.StableName)
	l := start(t, cfg)
	l.bases("a")
	l.mustAppend(seal(t, "a", 0, 5, 10))
	batch := l.cut()
	l.stop()
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for name, rest := range map[string][]byte{"gone": nil, "noise": []byte(strings.Repeat("noise", 5000))} {
		t.Run(name, func(t *testing.T) {
			err := os.Remove(path)
			if rest != nil {
				err = os.WriteFile(path, rest, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			f := stableFile(t, cfg.Dir, store)
			var last uint64
			for e, err := range entriesOf(store)(1) {
				if err != nil {
					t.Fatal(err)
				}
				last = e.Term
			}
			term, err := f.Renewal()
			if err != nil || term != last+recoveryJump {
				t.Fatalf("term %d behind %d, %v", term, last, err)
			}
			kept, err := f.Renew(term, at)
			if err != nil || (kept != "") != (rest != nil) {
				t.Fatalf("kept in %q, %v", kept, err)
			}
			if rest != nil {
				if b, err := os.ReadFile(filepath.Join(cfg.Dir, kept)); err != nil || !bytes.Equal(b, rest) {
					t.Errorf("%d bytes were kept of %d, %v", len(b), len(rest), err)
				}
			}
			if err := f.Check(); err != nil {
				t.Error(err)
			}
			l := start(t, cfg)
			if l.term.Number() <= term || l.next("a") != 5 || l.LastSeq() != batch {
				t.Errorf("it goes on in term %d, at offset %d, behind batch %d", l.term.Number(), l.next("a"), l.LastSeq())
			}
			l.stop()
		})
	}
}
