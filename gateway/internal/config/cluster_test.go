package config

import (
	"testing"
	"time"
)

func TestPeerTimeoutsFollowTheElectionTimeout(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	released := PeerTimeouts{Dial: 2 * s, Handshake: 5 * s, Heartbeat: 2 * s, Ask: 2 * s, Report: 3 * s}
	for name, c := range map[string]struct {
		cluster *Cluster
		want    PeerTimeouts
	}{
		"a single node": {nil, released},
		"not set":       {&Cluster{}, released},
		"the default":   {new(defaultCluster()), released},
		// Ask must stay below the 10 s for which a command waits for a read.
		"the maximum": {
			&Cluster{ElectionTimeout: MaxElectionTimeout},
			PeerTimeouts{Dial: 6500 * ms, Handshake: 9500 * ms, Heartbeat: 6500 * ms, Ask: 6500 * ms, Report: 7500 * ms},
		},
	} {
		file := Config{Cluster: c.cluster}
		if got := file.PeerTimeouts(); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
