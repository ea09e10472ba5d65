package mysql

import (
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"forebay/internal/base/setting"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/sqlsink/sqltest"
)

// withTLS gives a server a certificate. The file holds it and its key.
func withTLS(t *testing.T, o testserver.Options) (_ testserver.Options, file string) {
	f, err := os.CreateTemp("", "forebay-*.pem") //nolint:usetesting // The server's user cannot enter t.TempDir().
	sqltest.Must(t, err)
	t.Cleanup(func() { _ = os.Remove(f.Name()) })
	_, err = f.Write(sqltest.Certificate(t))
	sqltest.Must(t, errors.Join(err, f.Chmod(0o644), f.Close()))
	o.Args = append(o.Args, "--ssl-cert="+f.Name(), "--ssl-key="+f.Name())
	return o, f.Name()
}

// account makes a user, and returns its settings without a password.
func account(t *testing.T, d *sqltest.DB, options string) *Settings {
	for _, host := range []string{"localhost", "127.0.0.1"} {
		user := "'" + d.Space + "'@'" + host + "'"
		d.Exec(t, "CREATE USER "+user+" "+options, "GRANT ALL ON "+d.Space+".* TO "+user)
	}
	host, port, err := net.SplitHostPort(d.Addr)
	sqltest.Must(t, err)
	s := &Settings{Host: host, User: d.Space, Database: d.Space, Target: sqltest.Raw()}
	s.Port, err = strconv.Atoi(port)
	sqltest.Must(t, err)
	return s
}

// connect returns nil if the sink can read its empty database.
func connect(t *testing.T, s *Settings, env sinks.Env) error {
	sink, err := s.New(env)
	sqltest.Must(t, err)
	if _, err = sink.(sinks.Claimant).Claim(t.Context()); errors.Is(err, sinks.ErrAbsent) {
		return nil
	}
	return err
}

func secured(t *testing.T, d *sqltest.DB, file string) {
	s := account(t, d, "REQUIRE SSL")
	for _, c := range []struct {
		tls  *setting.ClientTLS
		want string
	}{
		{nil, "Access denied"},
		{&setting.ClientTLS{}, "failed to verify certificate"},
		{&setting.ClientTLS{CA: file, ServerName: "other.invalid"}, "not other.invalid"},
		{&setting.ClientTLS{CA: file}, ""},
		{&setting.ClientTLS{CA: file, ServerName: "example.com"}, ""},
	} {
		s.TLS = c.tls
		if err := connect(t, s, sinks.Env{}); (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: got %v, want %q", c.tls, err, c.want)
		}
	}
}

// password: a wrong one is a temporary error and does not show. Each connection reads it again.
func password(t *testing.T, d *sqltest.DB) {
	s := account(t, d, "IDENTIFIED BY 'new:@/(hush'")
	s.Password = "old hush"
	err := connect(t, s, sinks.Env{})
	sqltest.Temporary(t, err)
	if strings.Contains(err.Error(), "hush") {
		t.Errorf("the password shows: %v", err)
	}
	sqltest.Must(t, connect(t, s, sinks.Env{Reread: func(key string) (setting.Secret, bool) { return "new:@/(hush", key == "password" }}))
}

func TestABadDSNIsRefusedAndNeverShows(t *testing.T) {
	for _, dsn := range []setting.Secret{
		"mysql://u:hush@tcp(127.0.0.1:1)/d", "u:hush@127.0.0.1:1/d", "u:hush@tcp(127.0.0.1:1)", "u:hush(1)/d", "u:a@hush(1)/d",
		"u:hush@tcp()/d", "u@tcp(127.0.0.1:1)/d?tls=hush", "u@tcp(127.0.0.1:1)/d?password=hush", "u:hush@tcp(127.0.0.1:1)/d?strict=true",
	} {
		t.Run("", func(t *testing.T) {
			s := &Settings{DSN: dsn, Target: sqltest.Raw()}
			if _, err := s.Check(t.Context(), sinks.Env{}); err == nil || strings.Contains(err.Error(), "hush") {
				t.Errorf("%s: got %v, want an error without the password", string(dsn), err)
			}
		})
	}
}

func TestTheTableTLSNeverFallsBack(t *testing.T) {
	s := &Settings{DSN: "u@tcp(127.0.0.1:1)/d?tls=preferred", TLS: &setting.ClientTLS{}}
	if config, err := s.driverConfig(sinks.Env{}); err != nil || config.AllowFallbackToPlaintext || config.TLS.InsecureSkipVerify {
		t.Errorf("the DSN weakens the table tls: %v", err)
	}
}
