package testserver

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"forebay/internal/base/loopback"
)

// HadoopAdmin is the superuser. Permissions are checked, and at first nobody else may write.
const HadoopAdmin = "hdfs"

const hadoopServers = "org.apache.hadoop.hdfs.server."

// HDFS is a NameNode and a DataNode. The Addr of each is its web address.
type HDFS struct {
	NameNode, DataNode *Server
	// URL is the NameNode's web address, and RPC is the host and port for hdfs://.
	URL, RPC string

	tb   testing.TB
	conf string
	java []string
}

// Hadoop starts HDFS with logins by name. `.ci/install-hadoop` installs it.
// The user "forebay" owns /data.
func Hadoop(tb testing.TB) *HDFS {
	tb.Helper()
	h := startHadoop(tb, nil)
	h.Call(http.MethodPut, "/data", "op=MKDIRS")
	h.Call(http.MethodPut, "/data", "op=SETOWNER&owner=forebay")
	return h
}

// SecureHadoop starts HDFS with logins by Kerberos. It adds the servers' principals to the KDC.
func SecureHadoop(tb testing.TB, kdc *KDC) *HDFS {
	tb.Helper()
	const web, server = "HTTP/127.0.0.1@" + Realm, HadoopAdmin + "/127.0.0.1@" + Realm
	kdc.AddUser(web, "replaced")
	kdc.AddUser(server, "replaced")
	webKeys, serverKeys := kdc.Keytab(web), kdc.Keytab(server)
	return startHadoop(tb, map[string]string{
		"hadoop.security.authentication":            "kerberos",
		"dfs.web.authentication.kerberos.principal": web,
		"dfs.web.authentication.kerberos.keytab":    webKeys,
		"dfs.namenode.kerberos.principal":           server,
		"dfs.namenode.keytab.file":                  serverKeys,
		"dfs.datanode.kerberos.principal":           server,
		"dfs.datanode.keytab.file":                  serverKeys,
		"dfs.block.access.token.enable":             "true",
		"ignore.secure.ports.for.testing":           "true",

		"hadoop.http.authentication.type":                        "kerberos",
		"hadoop.http.authentication.kerberos.principal":          web,
		"hadoop.http.authentication.kerberos.keytab":             webKeys,
		"hadoop.http.authentication.kerberos.endpoint.whitelist": "/jmx",
	}, "-Djava.security.krb5.conf="+kdc.Config)
}

func startHadoop(tb testing.TB, more map[string]string, flags ...string) *HDFS {
	tb.Helper()
	java := defaultProgram(tb, "java")
	lib := Installed("hadoop", "lib")
	if _, err := os.Stat(lib); err != nil {
		tb.Fatalf("%s is set, but there is no Hadoop: run .ci/install-hadoop", Require)
	}
	h := &HDFS{tb: tb, NameNode: newServer(tb, Options{}), DataNode: newServer(tb, Options{})}
	h.URL, h.RPC, h.conf = "http://"+h.NameNode.Addr, h.freeAddress(), filepath.Join(h.NameNode.Dir, "conf")
	h.java = append([]string{
		java, "--add-opens=java.base/java.lang=ALL-UNNAMED", "--add-opens=java.security.jgss/sun.security.krb5=ALL-UNNAMED",
		"-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-DHADOOP_USER_NAME=" + HadoopAdmin,
		"-cp", h.conf + ":" + lib + "/*",
	}, flags...)
	for _, app := range []string{"hdfs", "datanode"} {
		// The servers want these, and the jars lack them.
		check(tb, os.MkdirAll(filepath.Join(h.conf, "webapps", app), 0o755))
	}
	check(tb, os.WriteFile(filepath.Join(h.conf, "log4j.properties"), []byte(hadoopLogging), 0o644))
	check(tb, os.WriteFile(filepath.Join(h.conf, "hadoop-metrics2.properties"), []byte("*.period=1\n"), 0o644))
	site := h.site()
	maps.Copy(site, more)
	h.configure("core-site.xml", site)
	h.configure("hdfs-site.xml", site)
	check(tb, h.NameNode.run(tb.Context(), h.command(hadoopServers+"namenode.NameNode", "-format", "-nonInteractive")...))
	h.NameNode.command, h.NameNode.ready = h.command(hadoopServers+"namenode.NameNode"), h.NameNode.accepts
	h.DataNode.command, h.DataNode.ready = h.command(hadoopServers+"datanode.DataNode"), h.writable
	h.Boot()
	return h
}

const hadoopLogging = `log4j.rootLogger=WARN,out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.SimpleLayout
`

func (h *HDFS) site() map[string]string {
	return map[string]string{
		"fs.defaultFS":                    "hdfs://" + h.RPC,
		"hadoop.tmp.dir":                  h.NameNode.Dir,
		"hadoop.proxyuser.hdfs.hosts":     "*",
		"hadoop.proxyuser.hdfs.groups":    "*",
		"dfs.replication":                 "1",
		"dfs.heartbeat.interval":          "1s",
		"dfs.namenode.http-address":       h.NameNode.Addr,
		"dfs.namenode.safemode.extension": "0",
		"dfs.datanode.data.dir":           filepath.Join(h.DataNode.Dir, "data"),
		"dfs.datanode.hostname":           "127.0.0.1",
		"dfs.datanode.http.address":       h.DataNode.Addr,
		"dfs.datanode.address":            h.freeAddress(),
		"dfs.datanode.ipc.address":        h.freeAddress(),

		"hadoop.user.group.static.mapping.overrides":           "hdfs=supergroup;forebay=users",
		"dfs.namenode.datanode.registration.ip-hostname-check": "false",
		// The only DataNode must be chosen however busy it is, and whatever space open files
		// claim.
		"dfs.namenode.redundancy.considerLoad": "false",
		"dfs.blocksize":                        "32m",
		// By default, a close that overtakes the DataNode's report sleeps for 400 ms.
		"dfs.client.block.write.locateFollowingBlock.initial.delay.ms": "4",
		"dfs.client.block.write.locateFollowingBlock.retries":          "12",
	}
}

func (h *HDFS) freeAddress() string {
	address, err := loopback.Free()
	check(h.tb, err)
	return address
}

func (h *HDFS) command(args ...string) []string { return slices.Concat(h.java, args) }

func (h *HDFS) configure(file string, settings map[string]string) {
	text := []byte("<configuration>\n")
	for name, value := range settings {
		text = fmt.Appendf(text, "<property><name>%s</name><value>%s</value></property>\n", name, value)
	}
	check(h.tb, os.WriteFile(filepath.Join(h.conf, file), append(text, "</configuration>\n"...), 0o644))
}

// writable succeeds once the NameNode has left safe mode, and knows of the DataNode's space.
func (h *HDFS) writable(ctx context.Context) error {
	if err := h.DataNode.accepts(ctx); err != nil {
		return err
	}
	state, err := askHadoop(ctx, http.MethodGet, h.URL+"/jmx?qry=Hadoop:service=NameNode,name=FSNamesystemState")
	if text := string(state); err != nil || !strings.Contains(text, `"Operational"`) || strings.Contains(text, `"CapacityRemaining" : 0,`) {
		return fmt.Errorf("the NameNode is not ready: %s: %w\n%s", state, err, h.NameNode.Log())
	}
	return nil
}

// Kill9 ends both servers at once.
func (h *HDFS) Kill9() {
	h.NameNode.Kill9()
	h.DataNode.Kill9()
}

// Boot starts the servers that were killed, and waits until they serve.
func (h *HDFS) Boot() {
	h.tb.Helper()
	h.NameNode.Boot()
	h.DataNode.Boot()
}

// HTTPFS starts HttpFS in front of the cluster.
func (h *HDFS) HTTPFS() *Server {
	h.tb.Helper()
	s := newServer(h.tb, Options{})
	h.configure("httpfs-site.xml", map[string]string{"httpfs.http.hostname": "127.0.0.1", "httpfs.http.port": s.port()})
	s.command = h.command("-Dhttpfs.config.dir="+h.conf, "-Dhttpfs.home.dir="+s.Dir, "-Dhttpfs.log.dir="+s.Dir,
		"-Dhttpfs.temp.dir="+s.Dir, "org.apache.hadoop.fs.http.server.HttpFSServerWebServer")
	s.ready = func(ctx context.Context) error {
		return answersOK(ctx, "http://"+s.Addr+"/webhdfs/v1/?op=GETFILESTATUS&user.name="+HadoopAdmin)
	}
	s.Boot()
	return s
}

// Admin runs `hdfs dfsadmin`.
func (h *HDFS) Admin(args ...string) {
	h.tb.Helper()
	check(h.tb, h.NameNode.run(h.tb.Context(), append(h.command("org.apache.hadoop.hdfs.tools.DFSAdmin"), args...)...))
}

// Call runs an operation of WebHDFS as the superuser.
func (h *HDFS) Call(method, path, query string) []byte {
	h.tb.Helper()
	address := url.URL{Scheme: "http", Host: h.NameNode.Addr, Path: "/webhdfs/v1" + path, RawQuery: query + "&user.name=" + HadoopAdmin}
	body, err := askHadoop(h.tb.Context(), method, address.String())
	check(h.tb, err)
	return body
}

// Files lists the paths of the files below a directory.
func (h *HDFS) Files(dir string) (paths []string) {
	h.tb.Helper()
	var listing struct {
		FileStatuses struct {
			FileStatus []struct{ PathSuffix, Type string }
		}
	}
	check(h.tb, json.Unmarshal(h.Call(http.MethodGet, dir, "op=LISTSTATUS"), &listing))
	for _, entry := range listing.FileStatuses.FileStatus {
		path := dir + "/" + entry.PathSuffix
		if entry.Type == "FILE" {
			paths = append(paths, path)
		} else {
			paths = append(paths, h.Files(path)...)
		}
	}
	return paths
}

// Syncs returns how often the DataNode has synced a block. It lags by a second or two.
func (h *HDFS) Syncs() int {
	h.tb.Helper()
	body, err := askHadoop(h.tb.Context(), http.MethodGet, "http://"+h.DataNode.Addr+"/jmx?qry=Hadoop:service=DataNode,name=DataNodeActivity*")
	check(h.tb, err)
	var metrics struct{ Beans [1]struct{ FsyncCount int } }
	check(h.tb, json.Unmarshal(body, &metrics))
	return metrics.Beans[0].FsyncCount
}

func askHadoop(ctx context.Context, method, address string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, nil)
	if err != nil {
		return nil, err
	}
	request.Close = true
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if answer.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s answers %s: %s", address, answer.Status, body)
	}
	return body, err
}
