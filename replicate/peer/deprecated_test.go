package peer

import (
	"testing"

	"forebay/internal/test/await"

	"github.com/hashicorp/raft"
)

func TestDeprecatedPingCutAndMissed(t *testing.T) {
	n1, n2, n3 := openHub(t, "n1", nil), openHub(t, "n2", nil), openHub(t, "n3", nil)
	connectAll(n1, n2, n3)
	voters := []string{"n1", "n2", "n3"}
	if took, err := n1.Ping(t.Context(), "n2"); err != nil || took <= 0 || n1.Missed("n2", voters) {
		t.Errorf("a running node is missed, or its ping gave %v after %v", err, took)
	}
	n2.Cut()
	if _, err := n1.Ping(t.Context(), "n2"); err == nil {
		t.Error("it answers after Cut")
	}
	gone := refusingAddress(t) // another process may take the freed port
	n1.SetPeer("n2", gone)
	n3.SetPeer("n2", gone)
	await.That(t, "n2 is missed", func() bool { return n1.Missed("n2", voters) })
}

func TestDeprecatedStrangers(t *testing.T) {
	n1 := openHub(t, "n1", nil)
	openHub(t, "n2", func(c *Config) { c.Gateway = "other" }).SetPeer("n1", n1.Addr().String())
	await.That(t, "n2 is listed", func() bool { s := n1.Strangers(); return len(s) > 0 && s[0].Node == "n2" })
}

func TestDeprecatedStand(t *testing.T) {
	transport := lane0(t, openHub(t, "n1", nil))
	go transport.Stand()
	rpc := <-transport.Consumer()
	if _, ok := rpc.Command.(*raft.TimeoutNowRequest); !ok {
		t.Errorf("Raft got a %T", rpc.Command)
	}
	rpc.Respond(nil, nil)
}

func TestDeprecatedElectorAndListed(t *testing.T) {
	voter, learner := Identity{"n1", incarnationOf("n1", 1)}, Identity{"n2", incarnationOf("n2", 1)}
	emptied := Identity{"n1", incarnationOf("n1", 2)}
	conf := ConfigurationOf([]Identity{voter, learner})
	conf.Servers[1].Suffrage = raft.Nonvoter
	for who, want := range map[Identity][2]bool{voter: {true, true}, learner: {false, true}, emptied: {}} {
		if got := [2]bool{Elector(conf, who), Listed(conf, who)}; got != want {
			t.Errorf("%v: %v, want %v", who, got, want)
		}
	}
}

func TestDeprecatedLoopback(t *testing.T) {
	for address, want := range map[string]bool{
		"localhost:1": true, "127.0.0.2:1": true, "[::1]:1": true, "[::ffff:127.0.0.1]:1": true,
		":1": false, "192.0.2.1:1": false, "n1:1": false,
	} {
		if got, err := Loopback(address); got != want || err != nil {
			t.Errorf("%s: %v, %v", address, got, err)
		}
	}
	_, err := Loopback("localhost")
	mustFail(t, err, "is not host:port")
}
