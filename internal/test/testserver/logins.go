package testserver

import (
	"context"
	_ "embed"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The only client of a token server.
const (
	ClientID     = "forebay"
	ClientSecret = "the-clients-secret"
)

//go:embed tokens.mjs
var tokenScript []byte

// Tokens starts oauth2-mock-server, which `.ci/install-logins` installs. It signs tokens for
// client credentials at /token, for the audience that a request names. Its keys are at /jwks.
func Tokens(tb testing.TB, life time.Duration) *Server {
	tb.Helper()
	node := Program(tb, "node")
	library := Installed("oauth/node_modules/oauth2-mock-server/dist/index.mjs")
	if _, err := os.Stat(library); err != nil {
		tb.Fatalf("%s is set, but there is no token server: run .ci/install-logins: %v", Require, err)
	}
	s := newServer(tb, Options{})
	script := filepath.Join(s.Dir, "tokens.mjs")
	check(tb, os.WriteFile(script, tokenScript, 0o644))
	s.command = []string{node, script, library, s.port(), ClientID, ClientSecret, fmt.Sprint(life.Seconds())}
	s.ready = s.accepts
	s.Boot()
	return s
}

func (s *Server) accepts(ctx context.Context) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", s.Addr)
	if err != nil {
		return err
	}
	return conn.Close()
}

// Realm is the realm of a KDC.
const Realm = "FOREBAY.TEST"

// KDC is MIT's Kerberos server.
type KDC struct {
	*Server
	// Config is the krb5.conf for its clients. It turns every search by DNS off.
	Config string
	admin  string
}

const krb5Config = `[libdefaults]
  default_realm = %[1]s
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_canonicalize_hostname = false
  rdns = false
  udp_preference_limit = 1
[realms]
  %[1]s = {
    kdc = %[2]s
  }
`

const kdcConfig = `[realms]
  %[1]s = {
    kdc_listen = %[2]s
    kdc_tcp_listen = %[2]s
    database_name = %[3]s/principals
    key_stash_file = %[3]s/stash
    default_principal_flags = +preauth
  }
[logging]
  kdc = STDERR
`

// Kerberos starts a KDC without principals. `.ci/install-logins` installs it.
func Kerberos(tb testing.TB) *KDC {
	tb.Helper()
	server := Program(tb, "krb5kdc", "/usr/sbin")
	s := newServer(tb, Options{})
	k := &KDC{Server: s, Config: filepath.Join(s.Dir, "krb5.conf"), admin: Program(tb, "kadmin.local", "/usr/sbin")}
	profile := filepath.Join(s.Dir, "kdc.conf")
	check(tb, os.WriteFile(k.Config, fmt.Appendf(nil, krb5Config, Realm, s.Addr), 0o644))
	check(tb, os.WriteFile(profile, fmt.Appendf(nil, kdcConfig, Realm, s.Addr, s.Dir), 0o644))
	s.env = []string{"KRB5_CONFIG=" + k.Config, "KRB5_KDC_PROFILE=" + profile}
	check(tb, s.run(tb.Context(), Program(tb, "kdb5_util", "/usr/sbin"), "create", "-s", "-r", Realm, "-P", "master"))
	s.command, s.ready = []string{server, "-n", "-r", Realm}, s.accepts
	s.Boot()
	return k
}

// AddUser adds a principal with a password.
func (k *KDC) AddUser(name, password string) {
	k.tb.Helper()
	check(k.tb, k.run(k.tb.Context(), k.admin, "-r", Realm, "addprinc", "-pw", password, name))
}

// Keytab gives a principal new keys, and returns the path of a keytab with them. Its earlier
// keytabs and its password stop working.
func (k *KDC) Keytab(name string) string {
	k.tb.Helper()
	path := filepath.Join(k.Dir, fmt.Sprintf("%d.keytab", time.Now().UnixNano()))
	check(k.tb, k.run(k.tb.Context(), k.admin, "-r", Realm, "ktadd", "-k", path, name))
	return path
}
