package admin

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// A request can arrive between the choice of a connection and its closing. It gets no answer, so
// it must have no effect.
func TestAnEvictedConnectionBeginsNoRequest(t *testing.T) {
	t.Parallel()
	gate := NewGate(nil, 1, func() {})
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the handler runs")
	})}
	gate.Guard(server)
	near, far := net.Pipe()
	defer func() { _, _ = near.Close(), far.Close() }()
	old := &gatedConn{Conn: near, gate: gate, since: time.Now().Add(-idleGrace)}
	gate.admit(old)
	if _, out := gate.admit(&gatedConn{gate: gate}); out != old {
		t.Fatal("the idle connection stays")
	}
	answer := httptest.NewRecorder()
	server.Handler.ServeHTTP(answer, httptest.NewRequestWithContext(server.ConnContext(t.Context(), old), http.MethodPost, "/", nil))
	if answer.Code != http.StatusServiceUnavailable {
		t.Errorf("status %d", answer.Code)
	}
}
