package peer

import "github.com/hashicorp/raft"

// Server is a node in a lane's configuration, together with its data directory.
type Server struct {
	Identity
	// Voter is set if the node votes and counts for a majority. Other servers are catching up.
	Voter bool
}

// ConfigurationOf returns a configuration in which all these nodes vote.
func ConfigurationOf(voters []Identity) raft.Configuration {
	var conf raft.Configuration
	for _, v := range voters {
		conf.Servers = append(conf.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(v.Node), Address: AddressOf(v)})
	}
	return conf
}

// ServersOf lists the servers of a configuration, in its order. The incarnation is zero if the
// address has none.
func ServersOf(conf raft.Configuration) []Server {
	var servers []Server
	for _, s := range conf.Servers {
		who, err := IdentityOf(s.Address)
		if err != nil {
			who = Identity{Node: string(s.ID)}
		}
		servers = append(servers, Server{Identity: who, Voter: s.Suffrage == raft.Voter})
	}
	return servers
}
