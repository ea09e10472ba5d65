package peer

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"
	"unicode"

	"forebay/internal/test/await"

	"github.com/prometheus/client_golang/prometheus"
)

func TestUnknownClientsGetOneLineAHost(t *testing.T) {
	registry := prometheus.NewRegistry()
	n1 := openHub(t, "n1", func(c *Config) { c.Registerer = registry })
	n1.SetPeer("n2", openHub(t, "n2", nil).Addr().String())
	const rounds = 10
	var sent [][]byte
	for i := range rounds {
		name := Identity{fmt.Sprintf("x%d\x1b[2J\n\u009b", i), [16]byte{1}}
		for _, h := range []hello{
			{gateway: "g", id: name, purpose: forControl},
			{gateway: "other", id: Identity{"n2", [16]byte{1}}, purpose: forControl},
			{gateway: "g", id: Identity{"n2", [16]byte{1}}, refusal: &Refusal{Code: Code(1 + i%8), Words: "\a\r"}},
		} {
			h.oldest, h.newest = 1, 1
			sent = append(sent, h.encode())
		}
		sent = append(sent, []byte("GET /\x1b[31m HTTP/1.1\r\n\r\n"))
	}
	for _, bytes := range sent {
		c := dialRaw(t, n1)
		if _, err := c.Write(bytes); err != nil {
			t.Fatal(err)
		}
		// The hub lingers after a refusal until the client has finished sending.
		_ = c.(*net.TCPConn).CloseWrite()
		_, _ = io.Copy(io.Discard, c)
		_ = c.Close()
	}
	await.That(t, "all are counted", func() bool {
		families, _ := registry.Gather()
		counted := 0.0
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if l := m.GetLabel(); f.GetName() == "forebay_peer_handshakes_total" &&
					l[0].GetValue() == "in" && l[1].GetValue() != "ok" {
					counted += m.GetCounter().GetValue()
				}
			}
		}
		return int(counted) == len(sent)
	})
	await.That(t, "one is said", func() bool { return n1.log.count("remote=") > 0 })
	if n := n1.log.count("remote="); n != 1 || strings.Contains(n1.log.String(), `\x1b`) {
		t.Errorf("%d lines, want one without control characters:\n%s", n, n1.log)
	}
	for _, s := range n1.Rejections() {
		if strings.ContainsFunc(s.Node+s.Reason, unicode.IsControl) {
			t.Errorf("control characters in %q, %q", s.Node, s.Reason)
		}
	}
}

func TestHostsAreBounded(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	h := newHosts(func() time.Time { return now })
	lines, full := 0, 0
	for i := range 9 * maxHosts {
		isNew, overflow := h.record(fmt.Sprint("host", i%(3*maxHosts)))
		if isNew {
			lines++
		}
		if overflow {
			full++
		}
		now = now.Add(time.Second)
	}
	if lines != maxHosts || full != 1 || len(h.last) != maxHosts {
		t.Errorf("%d lines, %d that it is full, %d hosts kept", lines, full, len(h.last))
	}
	now = now.Add(hostQuiet)
	if isNew, _ := h.record("another"); !isNew || len(h.last) != 1 {
		t.Errorf("after a quiet day: a line %t, %d hosts kept", isNew, len(h.last))
	}
}
