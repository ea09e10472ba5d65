package releaselist

import (
	"testing"

	"forebay/replicate/state"
)

func TestNoReleaseIsMissing(t *testing.T) {
	want := state.First + 1
	for _, r := range All() {
		if r.Minor != want {
			t.Fatalf("releases.txt has %s where %s belongs", r.Version, want)
		}
		want++
	}
	if want != state.Newest {
		t.Errorf("releases.txt ends at %s, but this source builds %s", Last().Version, state.Newest)
	}
}
