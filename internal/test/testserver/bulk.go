package testserver

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"forebay/internal/base/loopback"
)

// OpenSearch starts one node on plain HTTP, without logins. It takes requests of up to 32 MiB.
func OpenSearch(tb testing.TB) *Server {
	tb.Helper()
	home := installedBy(tb, "bulk", "opensearch")
	s := newServer(tb, Options{})
	peers, err := loopback.Free()
	check(tb, err)
	check(tb, s.run(tb.Context(), "cp", "-r", home+"/libexec/opensearch/config", "conf"))
	options, err := os.ReadFile(s.Dir + "/conf/jvm.options")
	check(tb, err)
	check(tb, os.WriteFile(s.Dir+"/conf/jvm.options", []byte(strings.ReplaceAll(string(options), "logs/", s.Dir+"/")), 0o644))
	s.env = []string{"OPENSEARCH_JAVA_HOME=" + home + "/lib/jvm", "OPENSEARCH_PATH_CONF=" + s.Dir + "/conf", "OPENSEARCH_TMPDIR=" + s.Dir}
	if os.Getenv("FOREBAY_BENCH") == "" { // the optimizing compiler takes a core for minutes
		s.env = append(s.env, "OPENSEARCH_JAVA_OPTS=-XX:TieredStopAtLevel=1")
	}
	s.command = []string{
		home + "/libexec/opensearch/bin/opensearch", "-Epath.data=" + s.Dir + "/data", "-Epath.logs=" + s.Dir + "/logs",
		"-Enetwork.host=127.0.0.1", "-Ehttp.port=" + s.port(), "-Etransport.port=" + peers[strings.LastIndex(peers, ":")+1:],
		"-Ediscovery.type=single-node", "-Ecluster.routing.allocation.disk.threshold_enabled=false", "-Ehttp.max_content_length=32mb",
	}
	s.ready = func(ctx context.Context) error {
		return answersOK(ctx, "http://"+s.Addr+"/_cluster/health?wait_for_status=yellow&timeout=1s")
	}
	s.Boot()
	return s
}

// runLocal is Python that runs clickhouse-local from chDB's library, which is its first argument.
const runLocal = `import ctypes, sys
args = [arg.encode() for arg in sys.argv[1:]]
ctypes.CDLL(sys.argv[1]).chdb_query_cmdline(len(args), (ctypes.c_char_p * len(args))(*args))`

// ChDB starts a current clickhouse-local with ClickHouse's own HTTP handler. It has no replicas. The
// user "default" needs no password. "writer", with the password "secret", may only read and insert
// in the database "default", and its profile does not deduplicate in views.
func ChDB(tb testing.TB) *Server {
	tb.Helper()
	library := installedBy(tb, "bulk", "libchdb-26.7.so")
	s := newServer(tb, Options{})
	config := s.Dir + "/config.xml"
	check(tb, os.WriteFile(config, fmt.Appendf(nil, `<clickhouse>
<users_config>%s</users_config><quotas><default/></quotas>
<profiles><default/><writer>
  <deduplicate_blocks_in_dependent_materialized_views>0</deduplicate_blocks_in_dependent_materialized_views>
</writer></profiles>
<users><default><password/></default><writer>
  <password>secret</password><profile>writer</profile><grants><query>GRANT SELECT, INSERT ON default.*</query></grants>
</writer></users>
</clickhouse>`, config), 0o644))
	s.env = []string{"TZ=America/New_York"}
	const serveForEver = "SYSTEM START LISTEN HTTP; SELECT sleep(1) FROM system.numbers SETTINGS max_block_size = 1 FORMAT Null"
	s.bootClickHouse(Program(tb, "python3", "/usr/bin"), "-c", runLocal, library, "--config-file="+config,
		"--path="+s.Dir+"/data", "--listen_host=127.0.0.1", "--http_port="+s.port(), "--query="+serveForEver)
	return s
}

// ClickHouse starts Debian's server, which is of 2018. The user "default" needs no password.
func ClickHouse(tb testing.TB) *Server {
	tb.Helper()
	program := Program(tb, "clickhouse-server", "/usr/sbin")
	s := newServer(tb, Options{})
	check(tb, os.WriteFile(s.Dir+"/config.xml", fmt.Appendf(nil, `<yandex>
<logger><level>warning</level><console>true</console></logger>
<listen_host>127.0.0.1</listen_host><http_port>%s</http_port><path>%s/data/</path>
<mark_cache_size>67108864</mark_cache_size><timezone>America/New_York</timezone>
<profiles><default/></profiles><quotas><default/></quotas>
<users><default><password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota></default></users>
</yandex>`, s.port(), s.Dir), 0o644))
	s.bootClickHouse(program, "--config-file="+s.Dir+"/config.xml")
	return s
}

func (s *Server) bootClickHouse(command ...string) {
	s.tb.Helper()
	s.command = command
	s.ready = func(ctx context.Context) error { return answersOK(ctx, "http://"+s.Addr+"/?query=SELECT+1") }
	s.Boot()
}

// Call makes an HTTP request that must succeed, and returns the answer.
func (s *Server) Call(tb testing.TB, method, path, body string) []byte {
	tb.Helper()
	request, err := http.NewRequestWithContext(tb.Context(), method, "http://"+s.Addr+path, strings.NewReader(body))
	check(tb, err)
	request.Close = true
	request.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(request)
	check(tb, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode/100 != 2 {
		tb.Fatalf("%s %s %.300s: %s, %v: %.1000s", method, path, body, answer.Status, err, text)
	}
	return text
}
