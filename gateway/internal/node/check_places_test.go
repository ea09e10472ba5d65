package node

import (
	"os"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/setup/validate"
)

// The check of a destination gives the same answer as a start does.
func TestValidateKnowsWhatWouldNotStart(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks += p.rowsSink("rows.db", "")
	check := func(words string) {
		t.Helper()
		err := validate.Places(t.Context(), p.config())
		if (words == "" && err != nil) || (words != "" && (err == nil || !strings.Contains(err.Error(), words))) {
			t.Errorf("it says %v, want %q", err, words)
		}
		if words == "" {
			p.up().stop()
		} else {
			_ = p.mustFail()
		}
	}
	if err := validate.Places(t.Context(), p.config()); err != nil { // before the first start
		t.Error(err)
	}
	p.run(b, 0, 10)
	check("")
	before := p.sinks
	p.sinks = strings.ReplaceAll(before, p.path("files"), p.path("elsewhere"))
	check(" to file:" + p.path("elsewhere"))
	if _, err := os.Stat(p.path("elsewhere")); err == nil {
		t.Error("the new place was touched")
	}
	p.copied("files", "copy")
	p.sinks = strings.ReplaceAll(before, p.path("files"), p.path("copy"))
	check("")
	moved := p.sinks
	p.sinks = before
	check("an outdated copy that was left behind")
	p.sinks = strings.ReplaceAll(moved, "sinks.rows", "sinks.lines")
	check("")
	p.sinks = p.fileSink("new", "") + p.sinks
	if err := os.Mkdir(p.path("new"), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(p.path("new/.forebay.json"), []byte(foreign), 0o600); err != nil {
		t.Fatal(err)
	}
	check(`it is owned by gateway "other"`)
}

// The check changes nothing.
func TestValidateBesideARunningNode(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks += p.rowsSink("rows.db", "")
	r := p.up()
	p.take(r, b, 0, 10)
	began := time.Now()
	if err := validate.Places(t.Context(), p.config()); err != nil || time.Since(began) > validate.PlacesTimeout {
		t.Errorf("after %v: %v", time.Since(began), err)
	}
	p.take(r, b, 10, 10)
	r.stop()
}
