package node

import (
	"os"
	"strings"
	"testing"
)

// A new sink is not recorded in the log if its destination belongs to another gateway. So the
// operator can follow the error's advice, and choose another destination.
func TestASinkThatNeverStartedMayMove(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks")
	before, after := p.path("files"), p.path("elsewhere")
	if err := os.Mkdir(before, 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(p.path("files/.forebay.json"), []byte(`{"format":1,"gateway":"other","logId":"00","sink":"files"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	_ = p.mustFail("sink files", before, `it belongs to gateway "other"`, "deliver to another directory")
	p.sinks = strings.ReplaceAll(p.sinks, before, after)
	r := p.start()
	r.awaitLead()
	if s := r.sink("files"); s.Cursor != batchID(1).String() || !s.Configured {
		t.Errorf("the sink shows as %+v", s)
	}
}
