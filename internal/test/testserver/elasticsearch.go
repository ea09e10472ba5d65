package testserver

import (
	"context"
	"fmt"
	"net"
	"os"
	"testing"

	"forebay/internal/base/loopback"
)

const elasticsearchSettings = `
path.data: %[1]s/data
path.logs: %[1]s/logs
network.host: 127.0.0.1
http.port: %[2]s
transport.port: %[3]s
discovery.type: single-node
http.max_content_length: 32mb
indexing_pressure.memory.limit: 20%%
indices.id_field_data.enabled: true
cluster.routing.allocation.disk.threshold_enabled: false
xpack.security.enabled: true
xpack.security.autoconfiguration.enabled: false
xpack.security.authc.anonymous.roles: anyone
`

// This login to [Elasticsearch] may only create the indexes "guarded*", and write to them.
const (
	WriterUser     = "writer"
	WriterPassword = "only-writes"
)

// Every user also has the anonymous role.
const elasticsearchRoles = `
anyone:
  cluster: [all]
  indices: [{names: ["/~(guarded.*)/"], privileges: [all]}]
writer:
  indices: [{names: ["guarded*"], privileges: [create_index, write]}]
`

// Elasticsearch starts one node on plain HTTP. It has the core and security, but no scripts and no
// ingest processors. Only the indexes "guarded*" need a login. A request may have up to 32 MiB.
func Elasticsearch(tb testing.TB) *Server {
	tb.Helper()
	home := installedBy(tb, "elasticsearch", "elasticsearch")
	java := installedBy(tb, "bulk", "opensearch/lib/jvm")
	s := newServer(tb, Options{})
	peers, err := loopback.Free()
	check(tb, err)
	_, peersPort, err := net.SplitHostPort(peers)
	check(tb, err)
	check(tb, s.run(tb.Context(), "cp", "-r", home+"/config", "conf"))
	check(tb, s.run(tb.Context(), "mkdir", "tmp"))
	settings := fmt.Appendf(nil, elasticsearchSettings, s.Dir, s.port(), peersPort)
	check(tb, os.WriteFile(s.Dir+"/conf/elasticsearch.yml", settings, 0o644))
	s.env = []string{
		"ES_JAVA_HOME=" + java, "ES_PATH_CONF=" + s.Dir + "/conf", "ES_TMPDIR=" + s.Dir + "/tmp",
		// The APM agent would look for a cloud's metadata service.
		"ES_JAVA_OPTS=-Xms1g -Xmx1g -XX:TieredStopAtLevel=1 -Delastic.apm.enabled=false -Delastic.apm.cloud_provider=NONE",
	}
	check(tb, os.WriteFile(s.Dir+"/conf/roles.yml", []byte(elasticsearchRoles), 0o644))
	check(tb, s.run(tb.Context(), home+"/bin/elasticsearch-users", "useradd", WriterUser, "-p", WriterPassword, "-r", "writer"))
	s.command = []string{home + "/bin/elasticsearch"}
	s.ready = func(ctx context.Context) error {
		return answersOK(ctx, "http://"+s.Addr+"/_cluster/health?wait_for_status=yellow&timeout=1s")
	}
	s.Boot()
	return s
}
