package mysql

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/base/setting"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/sqlsink/sqltest"
)

func TestURLs(t *testing.T) {
	for dsn, want := range map[string]string{
		"mysql://u:p%2F+@db/d":                                                   "u p/+ db:3306 d 10s",
		"mariadb://u@srv:p@w@[::1]:7/d?connect_timeout=3":                        "u@srv p@w [::1]:7 d 3s",
		"jdbc:mysql://db:7/d?user=u&password=p%26&connectTimeout=500":            "u p& db:7 d 500ms",
		"jdbc:mariadb://db/d?user=u&password=p%+":                                "u p%+ db:3306 d 10s",
		"jdbc:mysql://u:p@db/d?rewriteBatchedStatements=true&serverTimezone=UTC": "u p db:3306 d 10s",
	} {
		c, err := (&Settings{DSN: setting.Secret(dsn)}).driverConfig(sinks.Env{})
		sqltest.Must(t, err)
		if got := fmt.Sprintln(c.User, c.Passwd, c.Addr, c.DBName, c.Timeout); got != want+"\n" || len(c.Params) > 0 {
			t.Errorf("%s: got %s%v, want %s", dsn, got, c.Params, want)
		}
	}
}

func TestAURLGetsTheTLSThatItAsksFor(t *testing.T) {
	for short, want := range map[string]string{
		"mysql?": "prefer", "mysql?ssl-mode=REQUIRED": "require", "mysql?ssl=true": "verify-full",
		"mysql?sslaccept=strict": "verify-full", "mysql?ssl-mode=REQUIRED&ssl-ca=f": "verify-ca",
		"jdbc:mysql?useSSL=false": "disable", "jdbc:mysql?useSSL=true": "require",
		`mysql?ssl={"rejectUnauthorized":true}`:                "verify-full",
		`mysql?ssl={"rejectUnauthorized": false}`:              "require",
		"mysql?ssl=true&ssl-mode=PREFERRED":                    "verify-full",
		"jdbc:mysql?verifyServerCertificate=true":              "verify-full",
		"jdbc:mysql?sslMode=VERIFY_IDENTITY&useSSL=false":      "verify-full",
		"jdbc:mysql?permitMysqlScheme&useSsl=true":             "verify-full",
		"jdbc:mariadb?useSsl=true&sslMode=trust":               "verify-full",
		"jdbc:mariadb?useSsl=true&trustServerCertificate=true": "require",
		"jdbc:mariadb?sslMode=verify-ca&serverSslCert=f":       "verify-ca",
	} {
		_, asked, err := parseURL(strings.Replace(short, "?", "://u@db/d?", 1))
		if got := new(Settings).tlsMode(asked, asked.files); err != nil || got.String() != want {
			t.Errorf("%s: got %s, %v, want %s", short, got, err, want)
		}
	}
}

func TestARefusedURLNamesTheCauseAndNoPassword(t *testing.T) {
	const base = "jdbc:mysql://u:hush@db/d?"
	for dsn, want := range map[string]string{
		base + "sslMod=REQUIRED": "sslMod is unknown", base + "sslMode=hush": "sslMode must be",
		base + "sslMode=REQUIRED": `dsn requires the stricter mode "require"`, base + "ssl-ca=f": "allows unencrypted connections",
		base + "sslMode=REQUIRED&ssl-mode=DISABLED": "twice", base + "tlsVersions=TLSv1": "tlsVersions",
		base + "trustStorePassword=hush": "trustStorePassword", base + "serverTimezone=Asia/Tokyo": "mapping.timeZone",
		base + "allowPublicKeyRetrieval=false": "only with TLS", base + "password=a&hush": "number 2",
		base + "user=u;password=hush": "percent", "mysql://db/d;password=hush": "percent",
		"mysql://u:1/hush@db": "percent", "mysql://u:1/a?hush@db/d": "percent", "mysql://u:hush?@db/d": "percent",
		"mysql://u:%hush@db/d": "percent", "mysql://u:hush@a,b/d": "several hosts", "mysql://db/d": "does not specify a user",
		"jdbc:mysql:loadbalance://u:hush@db/d": "unsupported URL scheme", "u:hush@tcp(db)/d?useSSL=true": "useSSL",
		base + "password=hush+a": "%2B", base + `ssl={"ca":"hush"}`: "ssl supports only",
		"u:hush@tcp(db)/d?tls=true": `dsn requires the stricter mode "verify-full"`,
	} {
		_, err := (&Settings{DSN: setting.Secret(dsn), SSLMode: "prefer"}).driverConfig(sinks.Env{})
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%s: got %s, want %q", dsn, got, want)
		}
	}
}

// stockCertificate: the server has the certificates that it made itself. They name no host.
func stockCertificate(t *testing.T, d *sqltest.DB) {
	data := d.Server.Dir + "/data/"
	_, stranger := withTLS(t, testserver.Options{})
	own, other := &setting.ClientTLS{CA: data + "ca.pem"}, &setting.ClientTLS{CA: stranger}
	account(t, d, "IDENTIFIED BY 'hush' REQUIRE SSL")
	for _, c := range []struct {
		query, mode string
		tls         *setting.ClientTLS
		want        string
	}{
		{"", "", nil, "<nil>"},
		{"", "disable", nil, "Access denied"},
		{"", "require", nil, "<nil>"},
		{"", "verify-ca", own, "<nil>"},
		{"", "verify-ca", other, "unknown authority"},
		{"", "require", other, "unknown authority"},
		{"", "verify-ca", nil, "copy of ca.pem"},
		{"", "", own, `set sslmode = "verify-ca"`},
		{"sslMode=VERIFY_CA&tlsVersions=TLSv1.3&useCompression=true", "", own, "<nil>"},
		{"sslMode=VERIFY_IDENTITY", "", own, "contains no host name"},
	} {
		s := &Settings{
			DSN:  setting.Secret("jdbc:mysql://" + d.Addr + "/" + d.Space + "?" + c.query),
			User: d.Space, Password: "hush", SSLMode: c.mode, TLS: c.tls, Target: sqltest.Raw(),
		}
		if err := connect(t, s, sinks.Env{}); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// spellings: each way to write the address finds the same ledger.
func spellings(t *testing.T, d *sqltest.DB) {
	for i, form := range []string{"root@tcp(%s)/%s", "mysql://root@%s/%s", "jdbc:mariadb://%s/%s?user=root"} {
		sink, err := (&Settings{DSN: setting.Secret(fmt.Sprintf(form, d.Addr, d.Space)), Target: sqltest.Raw()}).New(sinks.Env{})
		sqltest.Must(t, err)
		term := uint64(i + 1)
		sqltest.Deliver(t, sqltest.Open(t, sink, term, 1), term, 1, sqltest.Lines("a"))
		sqltest.Must(t, sink.Close())
	}
	d.Expect(t, "SELECT COUNT(*) FROM raw", "1")
}
