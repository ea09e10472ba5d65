package validate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/dbpools"
	"forebay/internal/base/preflight"
	"forebay/sinks/kinds"
	"forebay/sinks/sqlsink"
)

const threeNodes = `node = { id = "n1", dataDir = "data" }
cluster.peers = { n1 = "127.0.0.1:1", n2 = "127.0.0.1:2", n3 = "127.0.0.1:3" }
receiver.kafka = { brokers = ["127.0.0.1:9092"], topics = ["t"] }
`

// tables configures sinks that write into one database.
func tables(database string, n int, keys string) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, "sinks.%s%d.postgres = { dsn = \"postgres://app@db/%[1]s\", table = \"t%[2]d\"%s }\n", database, i, keys)
	}
	return text.String()
}

func TestConnectionsAreComparedWithTheServersLimits(t *testing.T) {
	server := sqlsink.ConnectionLimit{Scope: sqlsink.OfServer, Setting: "max_connections", Connections: 97}
	user := sqlsink.ConnectionLimit{Scope: sqlsink.OfUser, Setting: "CONNECTION LIMIT", Connections: 20}
	stating := func(name string, n int) string {
		return fmt.Sprintf("sinks.%s.postgres = { host = \"db\", user = \"app\", database = \"shop\", table = %[1]q, maxConnections = %d }\n", name, n)
	}
	for name, c := range map[string]struct {
		sinks string
		limit sqlsink.ConnectionLimit
		want  string
	}{
		"the default": {tables("shop", 40, ""), server, "ok: the gateway may open up to 48 connections, and the server's max_connections allows 97"},
		"few sinks":   {tables("shop", 2, ""), server, "ok: the gateway may open up to 9 connections, and the server's max_connections allows 97"},
		"two databases": {tables("shop", 40, "") + tables("stock", 40, ""), server, "warning: the gateway may open up to 96 connections, and the server's max_connections allows 97, " +
			"which leaves only 1 for other applications: lower sinks.shop0.postgres.maxConnections, which is 16 for each node, or raise max_connections"},
		"the lowest stated value": {tables("shop", 40, "") + stating("x", 40) + stating("y", 35), server, "warning: the gateway may open up to 105 connections, and the server's max_connections allows 97, " +
			"so sinks and other clients may be unable to connect: lower sinks.y.postgres.maxConnections, which is 35 for each node, or raise max_connections"},
		"the user's own limit": {tables("shop", 40, ", maxConnections = 6"), user, "ok: the gateway may open up to 18 connections, and the user's CONNECTION LIMIT allows 20"},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := config.Parse("forebay.toml", []byte(threeNodes+c.sinks), config.BuiltIn(kinds.All()...))
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			report := preflight.Report(func(r preflight.Result) { got = append(got, fmt.Sprintf("%s: %s", r.Status, r.Message)) })
			pools := dbpools.Of(&f.Config)
			for i := range pools {
				poolCheck{f, pools, i}.report([]sqlsink.ConnectionLimit{c.limit}, report.About("connections"))
			}
			if diff := cmp.Diff([]string{c.want}, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestMaxConnectionsHasAMinimum(t *testing.T) {
	for n, valid := range map[int]bool{-1: false, 0: false, 1: false, 2: true} {
		_, err := config.Parse("forebay.toml", []byte(threeNodes+tables("shop", 1, fmt.Sprint(", maxConnections = ", n))), config.BuiltIn(kinds.All()...))
		if (err == nil) != valid || (err != nil && !strings.Contains(err.Error(), "maxConnections: must be at least 2")) {
			t.Errorf("%d: got %v", n, err)
		}
	}
}
