package postgres

import (
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/sqlsink/sqltest"
)

func TestAttemptsOfADSN(t *testing.T) {
	const jdbc = "jdbc:postgresql://a/d?"
	for dsn, want := range map[string]string{
		jdbc + "reWriteBatchedInserts=true":                                          "a:5432 tls a:5432",
		jdbc + "ssl=true&sslmode=require":                                            "a:5432 tls",
		jdbc + "ssl=require":                                                         "a:5432 tls",
		jdbc + "ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory":         "a:5432 tls",
		jdbc + "sslmode=require&sslfactory=org.postgresql.ssl.DefaultJavaSSLFactory": "a:5432 tls a",
		"jdbc:postgresql://a,b:7/d?ssl=true":                                         "a:5432 tls a b:7 tls b",
		"host=a,b hostaddr=127.0.0.2, sslmode=verify-full":                           "127.0.0.2:5432 tls a b:5432 tls b",
		"host=a,a hostaddr=127.0.0.2,::1 port=7":                                     "127.0.0.2:7 tls 127.0.0.2:7 ::1:7 tls ::1:7",
		"postgres://:7/d?hostaddr=127.0.0.2&sslmode=require":                         "127.0.0.2:7 tls",
		"host=a sslmode=require ssl_min_protocol_version=TLSv1.3":                    "a:5432 tls 1.3",
	} {
		config, err := (&Settings{DSN: setting.Secret(dsn)}).connConfig(sinks.Env{})
		sqltest.Must(t, err)
		var got string
		for _, attempt := range slices.Concat(hostsOf(config)...) {
			got += fmt.Sprintf(" %s:%d", attempt.Host, attempt.Port)
			if c := attempt.TLSConfig; c != nil {
				got += " tls"
				if !c.InsecureSkipVerify {
					got += " " + c.ServerName
				}
				if c.MinVersion == tls.VersionTLS13 {
					got += " 1.3"
				}
			}
		}
		if got[1:] != want {
			t.Errorf("%s: got%s, want %s", dsn, got, want)
		}
	}
}

func TestKeepalives(t *testing.T) {
	config, err := pgconn.ParseConfig("host=a keepalives_idle=60 keepalives_interval=1 keepalives_count=3")
	sqltest.Must(t, err)
	want := net.KeepAliveConfig{Enable: true, Idle: time.Minute, Interval: time.Second, Count: 3}
	if got := (&keywords{config: config}).dialer().KeepAliveConfig; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestARefusedParameterIsNamed(t *testing.T) {
	for base, pairs := range map[string]string{
		"postgres://u:hush@a/d?": `gssencmode=require requiressl=1 sslcrl=f sslcrldir=f requirepeer=u replication=database
			oauth_client_secret=hush scram_client_key=hush sslkeylogfile=f keepalives=hush hostaddr=hush hostaddr=::1,::1
			ssl_max_protocol_version=TLSv1 load_balance_hosts=hush currentSchema=s schema=s sslMode=require`,
		"jdbc:postgresql://u:hush@a/d?": `sslmod=hush sslmode=hush sslfactory=hush readOnly=true targetServerType=secondary
			currentSchema=$user gssencmode=require sslmode=verify-full`,
		"jdbc:postgresql:d?": "jdbc=hush",
	} {
		for pair := range strings.FieldsSeq(pairs) {
			name, _, _ := strings.Cut(pair, "=")
			_, err := (&Settings{DSN: setting.Secret(base + pair), SSLMode: "require"}).connConfig(sinks.Env{})
			if got := fmt.Sprint(err); !strings.Contains(got, name) || strings.Contains(got, "hush") {
				t.Errorf("%s%s: got %s", base, pair, got)
			}
		}
	}
}

func TestAnUnreadVariableGivesAWarning(t *testing.T) {
	t.Setenv("PGGSSENCMODE", "require")
	sink, err := settingsFor("127.0.0.1:1", "public", sqltest.Raw()).New(sinks.Env{})
	sqltest.Must(t, err)
	if got := fmt.Sprint(sink.(sinks.Warner).Warnings()); !strings.Contains(got, "PGGSSENCMODE") {
		t.Errorf("got %s", got)
	}
}

// addresses: each way to write the address has the same destination, and finds the same ledger.
func addresses(t *testing.T, d *sqltest.DB) {
	_, port, _ := net.SplitHostPort(d.Addr)
	var term uint64
	for dsn, schema := range map[string]string{
		"postgres://other@" + d.Addr + "/postgres": d.Space,
		"jdbc:postgresql://" + d.Addr + "/postgres?ApplicationName=a+b&currentSchema=" + strings.ToUpper(d.Space) + ",public": defaultSchema,
		"hostaddr=127.0.0.1 port=" + port + ` keepalives=1 keepalives_idle=30 keepalives_interval=5 keepalives_count=3
			tcp_user_timeout=60000 gssencmode=disable gsslib=gssapi gssdelegation=0 sslcompression=0 requiressl=0 replication=off
			fallback_application_name=a load_balance_hosts=random ssl_min_protocol_version=TLSv1.2`: d.Space,
	} {
		sink, err := (&Settings{DSN: setting.Secret(dsn), User: "postgres", Schema: schema, Target: sqltest.Raw()}).New(sinks.Env{})
		sqltest.Must(t, err)
		term++
		if sink.Destination() != "postgres:"+d.Space+".raw" {
			t.Errorf("%s leads to %s", dsn, sink.Destination())
		}
		sqltest.Deliver(t, sqltest.Open(t, sink, term, 1), term, 1, sqltest.Lines("a"))
		sqltest.Must(t, sink.Close())
	}
	d.Expect(t, "SELECT count(*) FROM raw", "1")
}

func TestKeysApplyToAnyDSN(t *testing.T) {
	for dsn, password := range map[string]string{
		"postgres://u:a?b@a/d":                      "a?b",
		"postgres://u:a?b@a/d?port=7":               "a?b",
		"postgres://u:a:+&%40%2F%25@a/d?":           "a:+&@/%",
		"postgres://a/d?password=a@:/+":             "a@:/+",
		"host=a dbname=d password=p options=":       "p",
		"host=a dbname=d password='p q' options = ": "p q",
		"host=a dbname=d password = p=":             "p=",
		`host=a dbname=d password=p\ q=`:            "p q=",
	} {
		c, err := (&Settings{DSN: setting.Secret(dsn), SSLMode: "verify-full"}).connConfig(sinks.Env{})
		sqltest.Must(t, err)
		if verifies := c.TLSConfig != nil && !c.TLSConfig.InsecureSkipVerify; !verifies || c.Database != "d" || c.Password != password {
			t.Errorf("%s: verifies %t, database %q, password %q", dsn, verifies, c.Database, c.Password)
		}
	}
}

func TestAMisreadPasswordIsNamedAndNeverShows(t *testing.T) {
	for dsn := range strings.FieldsSeq(`postgres://u:hush/a@a/d postgres://u:%hush@a/d postgres://a?password=a@hush
		postgres://a/d&password=hush postgres://a/d?user=u%20password%3Dhush jdbc:postgresql://a/d?password=hush+a`) {
		_, err := (&Settings{DSN: setting.Secret(dsn)}).connConfig(sinks.Env{})
		if got := fmt.Sprint(err); !strings.Contains(got, "password") || strings.Contains(got, "hush") {
			t.Errorf("%s: got %s", dsn, got)
		}
	}
}

func TestSettingsReachTheServer(t *testing.T) {
	for pair := range strings.FieldsSeq("tcp_user_timeout=9000 tcp_user_timeout=9s tcp_keepalives_idle=9 search_path=s app.tenant=t") {
		c, err := (&Settings{DSN: setting.Secret("host=a " + pair)}).connConfig(sinks.Env{})
		sqltest.Must(t, err)
		if name, value, _ := strings.Cut(pair, "="); c.RuntimeParams[name] != value {
			t.Errorf("%s: the server gets %v", pair, c.RuntimeParams)
		}
	}
}
