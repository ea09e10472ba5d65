package postgres

import (
	"cmp"
	"crypto/tls"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"forebay/internal/base/system"
	"forebay/sinks/internal/dburl"
	"forebay/sinks/sqlsink"
)

// keywords applies those of libpq's keywords that the driver does not know. The driver would send
// them to the server as settings, and the server would refuse the connection.
type keywords struct {
	config *pgconn.Config
	errs   []error
}

func applyKeywords(config *pgconn.Config) error {
	k, params := keywords{config: config}, config.RuntimeParams
	config.DialFunc = k.dialer().DialContext
	k.arrangeHosts()
	k.boundTLS()
	params["application_name"] = cmp.Or(params["application_name"], k.take("fallback_application_name"), "forebay")

	k.only("gssencmode", "must be disable or prefer, because the sink does not support GSSAPI: use sslmode to encrypt the connection", "disable", "allow", "prefer")
	k.only("replication", "must be off, because the sink writes to the database", "0", "false", "off", "no")
	k.only("requiressl", `is deprecated: use sslmode = "require"`, "0")
	k.only("schema", "is not a libpq parameter: use the sink's schema setting instead")
	for _, name := range slices.Sorted(maps.Keys(params)) {
		switch is := func(names string) bool { return dburl.Among(name, names) }; {
		case is("sslcompression gsslib gssdelegation"), is(harmless):
			k.take(name)
		case is("sslcrl sslcrldir"):
			k.only(name, "is not supported, because the sink does not read certificate revocation lists: remove it")
		case is("requirepeer sslkeylogfile"):
			k.only(name, "is not supported: remove it")
		case is("scram_client_key scram_server_key"), strings.HasPrefix(name, "oauth_"):
			k.only(name, "is not supported: authenticate with a password or a certificate")
		case is("ssl useSSL sslmode sslrootcert"):
			k.only(name, "is not a libpq parameter: use sslmode and sslrootcert, spelled exactly like that")
		case is("currentSchema sslfactory targetServerType connectTimeout loginTimeout"), name == "ApplicationName":
			k.only(name, "is a JDBC parameter: remove it, or start the URL with jdbc:postgresql://")
		}
	}
	return errors.Join(k.errs...)
}

// take returns a keyword's value, and keeps it from the server.
func (k *keywords) take(name string) string {
	value := k.config.RuntimeParams[name]
	delete(k.config.RuntimeParams, name)
	return value
}

func (k *keywords) refuse(name, why string) {
	k.errs = append(k.errs, sqlsink.Bad("dsn", "the parameter %s %s", name, why))
}

// only takes a keyword, and refuses it unless it is empty or has one of the values.
func (k *keywords) only(name, why string, values ...string) string {
	value := strings.ToLower(k.take(name))
	if value != "" && !slices.Contains(values, value) {
		k.refuse(name, why)
	}
	return value
}

func (k *keywords) number(name, otherwise string) int {
	n, err := strconv.ParseInt(cmp.Or(k.take(name), otherwise), 10, 32)
	if err != nil {
		k.refuse(name, "must be an integer")
	}
	return int(n)
}

func (k *keywords) dialer() *net.Dialer {
	d := &net.Dialer{Timeout: k.config.ConnectTimeout, KeepAlive: -1, KeepAliveConfig: net.KeepAliveConfig{
		Enable:   k.number("keepalives", "1") != 0,
		Idle:     time.Duration(k.number("keepalives_idle", "0")) * time.Second,
		Interval: time.Duration(k.number("keepalives_interval", "0")) * time.Second,
		Count:    k.number("keepalives_count", "0"),
	}}
	// The server has a setting of this name, and gets the value too. libpq's has no unit.
	millis, err := strconv.ParseInt(k.config.RuntimeParams["tcp_user_timeout"], 10, 32)
	if err != nil {
		return d
	}
	limit := time.Duration(millis) * time.Millisecond
	d.Control = func(network, _ string, c syscall.RawConn) error {
		if network == "unix" || limit <= 0 {
			return nil
		}
		return system.DropAfter(c, limit)
	}
	return d
}

// hostsOf returns the attempts for each host. Under allow and prefer there are two.
func hostsOf(c *pgconn.Config) (hosts [][]*pgconn.FallbackConfig) {
	left := append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
	for len(left) > 0 {
		n := 1
		if len(left) > 1 && left[0].Host == left[1].Host && (left[0].TLSConfig == nil) != (left[1].TLSConfig == nil) {
			n = 2
		}
		hosts, left = append(hosts, left[:n]), left[n:]
	}
	return hosts
}

// hostaddrAlone returns hostaddr if the driver has chosen a default host in its place. That is
// mostly a socket, for which the driver sets up no TLS.
func hostaddrAlone(c *pgconn.Config) string {
	addresses := c.RuntimeParams["hostaddr"]
	if len(hostsOf(c)) == 1 && (strings.HasPrefix(c.Host, "/") || (c.Host == "localhost" && strings.Contains(addresses, ","))) {
		return addresses
	}
	return ""
}

// arrangeHosts applies hostaddr and load_balance_hosts. The settings of TLS keep each host's name.
func (k *keywords) arrangeHosts() {
	hosts := hostsOf(k.config)
	if list := k.take("hostaddr"); list != "" && !redirect(hosts, strings.Split(list, ",")) {
		k.refuse("hostaddr", "must list one IP address for each name in host")
	}
	if k.only("load_balance_hosts", "must be disable or random", "disable", "random") == "random" {
		rand.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
	}
	c, all := k.config, slices.Concat(hosts...)
	c.Host, c.Port, c.TLSConfig, c.Fallbacks = all[0].Host, all[0].Port, all[0].TLSConfig, all[1:]
}

func redirect(hosts [][]*pgconn.FallbackConfig, addresses []string) (ok bool) {
	if len(addresses) != len(hosts) {
		return false
	}
	for i, address := range addresses {
		if _, err := netip.ParseAddr(address); address != "" && (err != nil || strings.HasPrefix(hosts[i][0].Host, "/")) {
			return false
		}
		for _, attempt := range hosts[i] {
			attempt.Host = cmp.Or(address, attempt.Host)
		}
	}
	return true
}

// boundTLS applies the bounds on the version. It never goes below TLS 1.2.
func (k *keywords) boundTLS() {
	const wants = "must be TLSv1.2 or TLSv1.3"
	versions := map[string]uint16{"tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13}
	least := versions[k.only("ssl_min_protocol_version", wants, "tlsv1", "tlsv1.1", "tlsv1.2", "tlsv1.3")]
	most := versions[k.only("ssl_max_protocol_version", wants, "tlsv1.2", "tlsv1.3")]
	if most != 0 && most < least {
		k.refuse("ssl_max_protocol_version", "is lower than ssl_min_protocol_version")
	}
	for _, attempt := range slices.Concat(hostsOf(k.config)...) {
		if c := attempt.TLSConfig; c != nil {
			c.MinVersion, c.MaxVersion = least, most
		}
	}
}

// Warnings names the variables by which libpq would connect elsewhere or more strictly.
func (*dialect) Warnings() (warnings []string) {
	for name := range strings.FieldsSeq("PGHOSTADDR PGGSSENCMODE PGREQUIRESSL PGREQUIREPEER PGSSLCRL PGSSLCRLDIR PGSSLMINPROTOCOLVERSION") {
		if !slices.Contains([]string{"", "0", "disable", "prefer"}, os.Getenv(name)) {
			warnings = append(warnings, "the sink ignores the environment variable "+name+": unset it, or put the equivalent keyword in dsn")
		}
	}
	return warnings
}
