package node

import (
	"testing"

	"forebay/gateway/internal/config"
)

func TestOperatorAddNamesAnAddressThatItTakes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ listen, listed, want string }{
		{"10.0.0.4:8421", "", "10.0.0.4:8421"},
		{"0.0.0.0:8421", "", ""},
		{"[::]:8421", "", ""},
		{":8421", "", ""},
		{"0.0.0.0:8421", "n4.example:8421", "n4.example:8421"},
	} {
		n := &Node{config: &config.File{Config: config.Config{
			Node:    config.Node{ID: "n4"},
			Cluster: &config.Cluster{Listen: c.listen, Peers: map[string]string{"n4": c.listed}},
		}}}
		if got := n.peerAddress(); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
