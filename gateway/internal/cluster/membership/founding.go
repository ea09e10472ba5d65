package membership

import (
	"encoding/json"

	"forebay/gateway/internal/config"
	"forebay/replicate/state"
)

// FirstRoster returns the entry of lane 0 with which a cluster of one node takes in its peers as
// they start.
func FirstRoster(c *config.Config) state.Set {
	r := roster{c.Node.ID: {Address: c.Cluster.Listen}}
	for node, address := range c.Cluster.Peers {
		r[node] = rosterEntry{Address: address}
	}
	text, _ := json.Marshal(r) // cannot fail for this type
	return state.Set{Key: rosterKey, Value: string(text)}
}
