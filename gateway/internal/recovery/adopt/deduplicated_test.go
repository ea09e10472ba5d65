package adopt_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestRepeatsThatReplaceTheirCopiesNeedNoConsent(t *testing.T) {
	const index = `{"indices":[{}]}`
	s := newSite(t, 0)
	configure := func(ids, answer string) {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) }))
		t.Cleanup(server.Close)
		s.sinks = filesSink + fmt.Sprintf("[sinks.search]\nopensearch = { url = %q, index = 'i', ids = %q }\n", server.URL, ids)
	}
	configure("origin", index) // the sink never opens, so it stays behind
	s.start()
	s.produce("files")
	s.loseDisk()
	s.wantCost("", "")
	configure("log", index)
	s.wantCost("", "Sink search resumes")
	configure("origin", `{"aliases":[{}]}`)
	s.wantCost("", "Sink search resumes")
	configure("origin", "no answer")
	s.wantCost("", "Sink search resumes")
}
