package webhook

import (
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

const events = `{"events":{records}}`

func enveloped(url string, envelope sinks.Secret) *Settings {
	s := at(url)
	s.Format = array
	s.Envelope = envelope
	return s
}

// previewOf returns what `forebay mapping test` prints.
func previewOf(t *testing.T, sink sinks.Sink, b sinks.Batch) string {
	t.Helper()
	preview, err := sink.(sinks.Previewer).Preview(t.Context())
	bulktest.Check(t, err)
	var lines []byte
	bulktest.Check(t, b.Read(t.Context(), func(rec *sinks.Record) (err error) {
		lines, _, _, err = preview.Append(t.Context(), lines, rec)
		return err
	}))
	return string(lines)
}

func TestEnvelopes(t *testing.T) {
	for name, c := range map[string]struct {
		format   format
		envelope sinks.Secret
		want     []string
		preview  string
	}{
		"none":   {array, "", []string{`[1,2]`, `[3]`}, `1`},
		"list":   {array, events, []string{`{"events":[1,2]}`, `{"events":[3]}`}, `{"events":[1]}`},
		"single": {single, `{"e":{records}}`, []string{`{"e":1}`, `{"e":2}`, `{"e":3}`}, `{"e":1}`},
		"nested": {
			array, "{\"v\":1.0,\n\"a\":[{\"b\":{records}}],\"c\":[]}\n",
			[]string{`{"v":1.0,"a":[{"b":[1,2]}],"c":[]}`, `{"v":1.0,"a":[{"b":[3]}],"c":[]}`},
			`{"v":1.0,"a":[{"b":[1]}],"c":[]}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReceiver(t)
			s := enveloped(r.url, c.envelope)
			s.Format = c.format
			sink := bulktest.Open(t, s, nil)
			bulktest.Deliver(t, sink, bulktest.Batch(1, "1", "2", `"bad"`, "3"), bulktest.Refused{2: "not to my taste"})
			bulktest.Equal(t, "bodies", r.bodies, c.want)
			bulktest.Equal(t, "preview", previewOf(t, sink, bulktest.Batch(1, "1", "{")), c.preview+"\n")
		})
	}
}

func TestTheEnvelopeCountsInMaxBytes(t *testing.T) {
	room := 1024 - len(`{"events":[1,]}`)
	for size, requests := range map[int]int{room: 1, room + 1: 2} {
		r := newReceiver(t)
		s := enveloped(r.url, events)
		s.MaxBytes = 1024
		bulktest.Deliver(t, bulktest.Open(t, s, nil), bulktest.Batch(1, "1", strings.Repeat("2", size)), nil)
		bulktest.Equal(t, "requests", len(r.bodies), requests)
	}
}

func TestTheProbeHasTheEnvelope(t *testing.T) {
	r := newReceiver(t)
	bulktest.Deliver(t, bulktest.Open(t, enveloped(r.url, events), nil), bulktest.Batch(1, `"bad"`), bulktest.Refused{0: "not to my taste"})
	bulktest.Equal(t, "bodies", r.bodies, []string{`{"events":[]}`})
}

func TestAKeyChangesWithTheEnvelope(t *testing.T) {
	r := newReceiver(t)
	r.heedsKeys = true
	for _, envelope := range []sinks.Secret{events, events, "[{records}]"} {
		bulktest.Deliver(t, bulktest.Open(t, enveloped(r.url, envelope), nil), bulktest.Batch(1, "1"), nil)
	}
	bulktest.Equal(t, "bodies", r.bodies, []string{`{"events":[1]}`, "[[1]]"})
}
