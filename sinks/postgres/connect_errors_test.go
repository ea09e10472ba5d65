package postgres

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/sqlsink/sqltest"
)

// refusingServer offers no TLS, and answers each login with one message. With nil it hangs up.
func refusingServer(t *testing.T, answer pgproto3.BackendMessage) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	sqltest.Must(t, err)
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	t.Cleanup(func() { _ = listener.Close() })
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			backend := pgproto3.NewBackend(conn, conn)
			message, _ := backend.ReceiveStartupMessage()
			if _, asksTLS := message.(*pgproto3.SSLRequest); asksTLS {
				_, _ = conn.Write([]byte("N"))
			} else if answer != nil {
				backend.Send(answer)
				_ = backend.Flush()
			}
			_ = conn.Close()
		}
	})
	return listener.Addr().String()
}

func TestAFailedConnectionGivesItsCauseFirst(t *testing.T) {
	fatal := func(code, routine, message string) string {
		return refusingServer(t, &pgproto3.ErrorResponse{Severity: "FATAL", Code: code, Routine: routine, Message: message})
	}
	noDatabase := fatal("3D000", "InitPostgres", `database "shop" does not exist`)
	wrongPassword := fatal("28P01", "auth_failed", `password authentication failed for user "u"`)
	noRule := fatal("28000", "ClientAuthentication", "no pg_hba.conf entry for host")
	hangsUp, stranger := refusingServer(t, nil), refusingServer(t, &pgproto3.NoData{})
	gone, err := net.Listen("tcp", "127.0.0.1:0")
	sqltest.Must(t, err)
	sqltest.Must(t, gone.Close())
	down := gone.Addr().String()
	byName := strings.Replace(noDatabase, "127.0.0.1", "localhost", 1)

	const missing, create = `: database "shop" does not exist (SQLSTATE 3D000)`, ". Create the database, or correct the database name"
	for _, c := range []struct{ hosts, mode, want string }{
		{noDatabase, "prefer", noDatabase + missing + create},
		{noDatabase, "allow", noDatabase + missing + create},
		{byName, "prefer", byName + missing + create},
		{down + "," + noDatabase, "prefer", noDatabase + missing + "; cannot connect to " + down + ": connection refused" + create},
		{noDatabase, "require", noDatabase + ": the server does not support TLS. Configure a certificate on the server, or choose a less strict sslmode"},
		{wrongPassword, "prefer", wrongPassword + `: password authentication failed for user "u" (SQLSTATE 28P01). Check the user name and password`},
		{noRule, "allow", noRule + ": no pg_hba.conf entry for host (SQLSTATE 28000). Allow the user in pg_hba.conf, or set the sslmode that pg_hba.conf requires"},
		{down, "prefer", down + ": connection refused. Check the host and port, and that the server is running"},
		{hangsUp, "prefer", hangsUp + ": the server closed the connection. Check that the database listens on this port, and look for the reason in the server's log"},
		{stranger, "prefer", stranger + ": the server's response is not valid in the PostgreSQL protocol. Check the port"},
		// No resolver is asked for a name with an empty label.
		{"db..shop", "prefer", "db..shop: no such host. Correct the host name"},
	} {
		s := &Settings{DSN: setting.Secret("postgres://u:hush@" + c.hosts + "/shop"), SSLMode: c.mode, Schema: defaultSchema, Target: sqltest.Raw()}
		sink, err := s.New(sinks.Env{})
		sqltest.Must(t, err)
		_, err = sink.(sinks.Claimant).Claim(t.Context())
		sqltest.Temporary(t, err)
		if want := "cannot connect to " + c.want; !strings.HasSuffix(fmt.Sprint(err), want) {
			t.Errorf("sslmode %s:\n got %v\nwant %s", c.mode, err, want)
		}
	}
}
