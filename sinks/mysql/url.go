package mysql

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"forebay/sinks/internal/dburl"
	"forebay/sinks/sqlsink"
)

// harmless are the parameters that tune a client's statements, results, pool or log. The sink
// does these things in its own way. It always speaks utf8mb4.
const harmless = `allowLoadLocalInfile allowLocalInfile allowMultiQueries allowUrlInLocalInfile alwaysSendSetIsolation
	autoDeserialize autoReconnect autoReconnectForPools cacheCallableStmts cachePrepStmts cacheResultSetMetadata
	cacheServerConfiguration characterEncoding characterSetResults charset collation connectionAttributes connectionCollation
	connection_limit databaseTerm defaultFetchSize dumpQueriesOnException elideSetAutoCommits failOverReadOnly initialTimeout
	interactiveClient jdbcCompliantTruncation logger logSlowQueries maintainTimeStats maxAllowedPacket maxPoolSize maxReconnects
	minPoolSize noAccessToProcedureBodies nullCatalogMeansCurrent nullDatabaseMeansCurrent nullNamePatternMatchesAll parseTime
	pool pool_timeout prepStmtCacheSize prepStmtCacheSqlLimit profileSQL reconnect rewriteBatchedStatements
	socketTimeout tcpKeepAlive tcpNoDelay tinyInt1isBit transformedBitIsBoolean useAffectedRows useBulkStmts useCursorFetch
	useInformationSchema useJDBCCompliantTimezoneShift useLegacyDatetimeCode useLocalSessionState useLocalTransactionState
	useOldAliasMetadataBehavior useServerPrepStmts useTimezone useUnicode yearIsDateType zeroDateTimeBehavior`

// keyStores are the parameters for Java's stores of certificates.
const keyStores = `trustCertificateKeyStoreUrl trustCertificateKeyStoreType trustCertificateKeyStorePassword
	clientCertificateKeyStoreUrl clientCertificateKeyStoreType clientCertificateKeyStorePassword
	trustStore trustStoreType trustStorePassword keyStore keyStoreType keyStorePassword keyPassword sslidentity`

// tlsSwitches are the older parameters that together give a mode.
const tlsSwitches = "ssl useSSL requireSSL verifyServerCertificate trustServerCertificate disableSslHostnameVerification"

// modesOfURLs has the values of sslMode for the clients of MySQL and MariaDB, those of tls for
// Go's driver, and those of sslaccept for Prisma.
var modesOfURLs = map[string]dburl.Mode{
	"disable": dburl.Disable, "disabled": dburl.Disable, "false": dburl.Disable,
	"prefer": dburl.Prefer, "preferred": dburl.Prefer,
	"require": dburl.Require, "required": dburl.Require, "trust": dburl.Require,
	"skipverify": dburl.Require, "acceptinvalidcerts": dburl.Require,
	"verifyca":   dburl.VerifyCA,
	"verifyfull": dburl.VerifyFull, "verifyidentity": dburl.VerifyFull, "true": dburl.VerifyFull, "strict": dburl.VerifyFull,
}

// modesOfNode has the values of ssl in URLs for Node.js.
var modesOfNode = map[string]dburl.Mode{
	`{"rejectUnauthorized":true}`: dburl.VerifyFull, `{"rejectUnauthorized":false}`: dburl.Require,
}

// urlReader collects what the parameters of one URL say.
type urlReader struct {
	scheme   string
	config   *mysql.Config
	tls      security
	switches map[string]bool
}

// parseURL reads a DSN that is a URL. The error names each parameter that it refuses.
func parseURL(dsn string) (*mysql.Config, security, error) {
	r := urlReader{scheme: dburl.Scheme(dsn), config: mysql.NewConfig(), switches: map[string]bool{}}
	u, err := dburl.Parse(dsn)
	switch {
	case !dburl.Among(r.scheme, "mysql mariadb jdbc:mysql jdbc:mariadb"):
		err = errors.New("has an unsupported URL scheme: the URL must start with mysql://, mariadb://, jdbc:mysql:// or jdbc:mariadb://")
	case err != nil:
	case len(u.Hosts) > 1:
		err = errors.New("lists several hosts, which is not supported: specify a single address that reaches the primary, such as the address of a router")
	case u.Database == "":
		err = errors.New(`does not specify a database: add it after the host, as in "mysql://db:3306/shop"`)
	}
	if err != nil {
		return nil, security{}, sqlsink.Bad("dsn", "%w", err)
	}
	r.config.Net, r.config.Addr = "tcp", net.JoinHostPort(u.Hosts[0].Name, cmp.Or(u.Hosts[0].Port, strconv.Itoa(defaultPort)))
	r.config.User, r.config.Passwd, r.config.DBName = u.User, u.Password, u.Database
	var errs []error
	for _, p := range u.Params {
		if err := r.read(p); err != nil {
			errs = append(errs, sqlsink.Bad("dsn", "%w", err))
		}
	}
	// Beside sslMode, MySQL's JDBC driver ignores the switches, and MariaDB's reads them.
	mayBePlain := r.tls.mode < dburl.Require && r.scheme != "jdbc:mysql"
	r.tls.isURL = true
	if r.tls.mode == dburl.Unset || mayBePlain || r.scheme == "jdbc:mariadb" {
		r.tls.mode = max(r.tls.mode, r.modeOfSwitches())
	}
	return r.config, r.tls, errors.Join(errs...)
}

func (r *urlReader) read(p dburl.Param) (err error) {
	switch is := func(names string) bool { return dburl.Among(p.Key, names) }; {
	case is(harmless):
	case is("permitMysqlScheme"): // only MariaDB's driver has it
		r.scheme = "jdbc:mariadb"
	case is("ssl") && strings.HasPrefix(p.Value, "{"):
		mode, known := modesOfNode[strings.ReplaceAll(p.Value, " ", "")]
		r.tls.mode = max(r.tls.mode, mode)
		if !known {
			return p.Refuse("supports only rejectUnauthorized inside its braces: use the sslmode and tls settings instead")
		}
	case is(tlsSwitches):
		r.switches[p.Key], err = p.Bool()
	case is("sslMode tls sslaccept"):
		mode, known := modesOfURLs[dburl.Fold(p.Value)]
		r.tls.mode = max(r.tls.mode, mode)
		if !known {
			return p.Refuse("must be DISABLED, PREFERRED, REQUIRED, VERIFY_CA or VERIFY_IDENTITY")
		}
	case is("ssl-ca sslrootcert serverSslCert"):
		r.tls.files.CA = p.Value
	case is("ssl-cert"):
		r.tls.files.Cert = p.Value
	case is("ssl-key"):
		r.tls.files.Key = p.Value
	case is("tlsVersions tls-version enabledTLSProtocols enabledSslProtocolSuites"):
		return r.readVersions(p)
	case is("allowPublicKeyRetrieval"):
		allowed, err := p.Bool()
		r.tls.noKeyRetrieval = !allowed
		return err
	case is("connectTimeout"):
		n, err := p.Count()
		r.config.Timeout = time.Duration(n) * time.Second
		if strings.HasPrefix(r.scheme, "jdbc:") || n >= 1000 {
			r.config.Timeout = time.Duration(n) * time.Millisecond // other clients use both units
		}
		return err
	case is("useCompression compress"):
		on, err := p.Bool()
		return errors.Join(err, r.config.Apply(mysql.EnableCompression(on)))
	case is("serverTimezone connectionTimeZone timezone"):
		if !dburl.Among(p.Value, "UTC GMT Etc/UTC Z +00:00") {
			return p.Refuse("specifies a time zone other than UTC: set the zone with mysql.timeZone and mapping.timeZone instead")
		}
	case is("createDatabaseIfNotExist"):
		return p.OnlyOff("is not supported: create the database, and remove the parameter")
	case is(keyStores):
		return p.Refuse("configures a key store, which is not supported: remove it, and specify PEM files in tls.ca, tls.cert and tls.key")
	case is("sessionVariables"):
		return p.Refuse(`is not supported: remove it, or use a DSN of the form "user@tcp(db:3306)/shop?variable=value"`)
	case is("socketFactory cloudSqlInstance"):
		return p.Refuse("is not supported, because it requires a Java class: remove it, and specify the address of the server or its proxy")
	default:
		return p.Unknown()
	}
	return err
}

func (r *urlReader) readVersions(p dburl.Param) error {
	listed := strings.ReplaceAll(p.Value, ",", " ")
	switch older, newer := dburl.Among("TLSv1.2", listed), dburl.Among("TLSv1.3", listed); {
	case !older && !newer:
		return p.Refuse("must include TLSv1.2 or TLSv1.3")
	case !older:
		r.tls.version = tls.VersionTLS13
	case !newer:
		r.tls.version = tls.VersionTLS12
	}
	return nil
}

// modeOfSwitches never asks less than the URL's own driver. Only MySQL's JDBC driver leaves the
// certificate unchecked by default. It also falls back to plain text, which the sink does not.
func (r *urlReader) modeOfSwitches() dburl.Mode {
	on := r.switches
	off := func(key string) bool {
		value, given := on[key]
		return given && !value
	}
	if !on["ssl"] && !on["usessl"] && !on["requiressl"] && !on["verifyservercertificate"] {
		if off("ssl") || off("usessl") {
			return dburl.Disable
		}
		return dburl.Unset
	}
	switch oracle := r.scheme == "jdbc:mysql"; {
	case oracle && on["verifyservercertificate"]:
		return dburl.VerifyCA
	case oracle, on["trustservercertificate"]:
		return dburl.Require
	case on["disablesslhostnameverification"]:
		return dburl.VerifyCA
	}
	return dburl.VerifyFull
}
