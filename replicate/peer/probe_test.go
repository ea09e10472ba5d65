package peer

import "testing"

func TestWhoAnswersAProbe(t *testing.T) {
	plain := openHub(t, "n1", nil)
	connectAll(plain, openHub(t, "n3", nil))
	secure := openHub(t, "n2", withTLS(newAuthority(t).issue(t, t.TempDir(), named("n2"))))
	gateway := plain.cfg.Gateway
	for _, c := range []struct {
		name, address, gateway, self string
		want                         bool
	}{
		{"a peer", plain.Addr().String(), gateway, "n3", true},
		{"a node of the same id", plain.Addr().String(), gateway, "n1", true},
		{"a node with TLS", secure.Addr().String(), gateway, "n3", true},
		{"another gateway", plain.Addr().String(), "other", "n3", false},
		{"nobody", refusingAddress(t), gateway, "n3", false},
	} {
		if got := Answers(awaitCtx(t), c.address, c.gateway, c.self); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}
