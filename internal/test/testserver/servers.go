package testserver

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"syscall"
	"testing"

	"forebay/internal/test/await"
)

// Credentials of MinIO's root user.
const (
	AccessKey = "forebay"
	SecretKey = "forebay-secret"
)

// Postgres starts PostgreSQL. The user "postgres" needs no password. Data lies in Dir/data.
func Postgres(tb testing.TB, o Options) *Server {
	tb.Helper()
	bin := filepath.Dir(Program(tb, "initdb", "/usr/lib/postgresql/*/bin"))
	s := newServer(tb, o)
	data := filepath.Join(s.Dir, "data")
	check(tb, s.run(tb.Context(), bin+"/initdb", "-D", data, "-A", "trust", "-U", "postgres",
		"-E", "UTF8", "--locale=C", "--no-sync"))
	s.command = append([]string{
		bin + "/postgres", "-D", data, "-p", s.port(), "-k", s.Dir,
		"-c", "listen_addresses=127.0.0.1",
	}, o.Args...)
	s.ready = func(ctx context.Context) error {
		return s.run(ctx, bin+"/pg_isready", "-h", s.Dir, "-p", s.port(), "-U", "postgres")
	}
	s.Boot()
	// After a kill, about a megabyte of shared memory would remain until the machine is restarted.
	tb.Cleanup(func() {
		if s.process.Signal(syscall.SIGQUIT) == nil {
			await.That(tb, "PostgreSQL to exit", s.process.Exited, s.Log)
		}
	})
	return s
}

// PgBouncer starts a pooler in transaction mode for a server of [Postgres]. Its clients take turns on
// the server's sessions.
func PgBouncer(tb testing.TB, postgres *Server) *Server {
	tb.Helper()
	program, s := Program(tb, "pgbouncer", "/usr/sbin"), newServer(tb, Options{})
	s.give("pgbouncer.ini", fmt.Appendf(nil, `[databases]
* = host=127.0.0.1 port=%s user=postgres
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %s
unix_socket_dir =
auth_type = any
pool_mode = transaction
server_round_robin = 1
`, postgres.port(), s.port()))
	s.command = []string{program, filepath.Join(s.Dir, "pgbouncer.ini")}
	s.ready = s.accepts
	s.Boot()
	return s
}

// MariaDB starts MariaDB. The user "root" needs no password. Data lies in Dir/data.
func MariaDB(tb testing.TB, o Options) *Server {
	tb.Helper()
	server := Program(tb, "mariadbd", "/usr/sbin")
	s := newServer(tb, o)
	check(tb, s.run(tb.Context(), Program(tb, "mariadb-install-db"), "--no-defaults",
		"--datadir="+s.Dir+"/data", "--tmpdir="+s.Dir, "--auth-root-authentication-method=normal", "--skip-test-db"))
	s.bootMySQL(server, o.Args)
	return s
}

// MySQL starts MySQL. The user "root" needs no password. Data lies in Dir/data.
func MySQL(tb testing.TB, o Options) *Server {
	tb.Helper()
	server := Program(tb, "mysqld")
	if target, _ := filepath.EvalSymlinks(server); filepath.Base(target) == "mariadbd" {
		tb.Fatalf("%s is MariaDB, not MySQL: run .ci/servers", server)
	}
	s := newServer(tb, o)
	check(tb, s.run(tb.Context(), server, "--no-defaults", "--initialize-insecure",
		"--datadir="+s.Dir+"/data", "--tmpdir="+s.Dir))
	s.bootMySQL(server, append([]string{"--loose-mysqlx=OFF"}, o.Args...))
	return s
}

func (s *Server) bootMySQL(server string, args []string) {
	s.tb.Helper()
	s.command = append([]string{
		server, "--no-defaults", "--datadir=" + s.Dir + "/data", "--bind-address=127.0.0.1",
		"--port=" + s.port(), "--socket=" + s.Dir + "/socket", "--pid-file=" + s.Dir + "/pid",
		// A starting server deletes the temporary files in this directory, which can crash another.
		"--tmpdir=" + s.Dir,
	}, args...)
	s.ready = func(ctx context.Context) error { return greets(ctx, s.Addr) }
	s.Boot()
}

// greets waits for the first bytes of a server that speaks first.
func greets(ctx context.Context, addr string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, err = conn.Read(make([]byte, 1))
	return err
}

// MinIO starts MinIO without a bucket, on plain HTTP. Data lies in Dir/data.
// env adds variables, such as a key for server-side encryption.
func MinIO(tb testing.TB, o Options, env ...string) *Server {
	tb.Helper()
	program := Program(tb, "minio")
	s := newServer(tb, o)
	s.env = append([]string{
		"MINIO_ROOT_USER=" + AccessKey, "MINIO_ROOT_PASSWORD=" + SecretKey,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off",
	}, env...)
	s.command = append([]string{program, "server", "--address", s.Addr, "--quiet"}, o.Args...)
	s.command = append(s.command, s.Dir+"/data")
	s.ready = func(ctx context.Context) error {
		return answersOK(ctx, "http://"+s.Addr+"/minio/health/cluster")
	}
	s.Boot()
	return s
}

func answersOK(ctx context.Context, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Close = true
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s", url, answer.Status)
	}
	return nil
}

func (s *Server) port() string {
	_, port, _ := net.SplitHostPort(s.Addr)
	return port
}
