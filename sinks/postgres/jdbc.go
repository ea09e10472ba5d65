package postgres

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks/internal/dburl"
	"forebay/sinks/sqlsink"
)

// harmless are the parameters that tune a client's statements, results, pool or log. The sink
// does these things in its own way.
const harmless = `adaptiveFetch allowEncodingChanges assumeMinServerVersion autoReconnect autosave binaryTransfer
	binaryTransferDisable binaryTransferEnable cancelSignalTimeout characterEncoding charSet cleanupSavepoints connection_limit
	databaseMetadataCacheFields databaseMetadataCacheFieldsMiB defaultRowFetchSize disableColumnSanitiser escapeSyntaxCallMode
	hostRecheckSeconds loggerFile loggerLevel logServerErrorDetail logUnclosedConnections maxResultBuffer pgbouncer pool_timeout
	preferQueryMode preparedStatementCacheQueries preparedStatementCacheSizeMiB prepareThreshold readOnlyMode receiveBufferSize
	reWriteBatchedInserts rewriteBatchedStatements sendBufferSize socketTimeout sslResponseTimeout stringtype tcpKeepAlive
	tcpNoDelay unknownLength useUnicode`

// keywordOf has the parameters of JDBC that are one of libpq's keywords, with the same values.
var keywordOf = map[string]string{
	"applicationname": "application_name", "channelbinding": "channel_binding", "gssencmode": "gssencmode",
	"options": "options", "replication": "replication", "requireauth": "require_auth", "sslcert": "sslcert", "sslkey": "sslkey",
	"sslnegotiation": "sslnegotiation", "sslpassword": "sslpassword", "sslrootcert": "sslrootcert",
}

// jdbcURL is a URL of PostgreSQL's JDBC driver, in libpq's terms.
type jdbcURL struct {
	keywords map[string]string
	// schema is the first one of currentSchema, or "".
	schema string
	mode   dburl.Mode
	// ssl is the parameter of that name. ofFactory is what sslfactory checks.
	ssl       bool
	ofFactory dburl.Mode
	// wait is the longer one of connectTimeout and loginTimeout, in seconds.
	wait int
}

func isJDBC(dsn string) bool { return dburl.Scheme(dsn) == "jdbc:postgresql" }

// parseJDBC translates a URL. The error names each parameter that it refuses.
func parseJDBC(dsn string) (*jdbcURL, error) {
	u, err := dburl.Parse(dsn)
	if err != nil {
		return nil, sqlsink.Bad("dsn", "%w", err)
	}
	var hosts, ports []string
	for _, host := range u.Hosts {
		hosts, ports = append(hosts, host.Name), append(ports, cmp.Or(host.Port, strconv.Itoa(defaultPort)))
	}
	j := &jdbcURL{keywords: map[string]string{
		"host": strings.Join(hosts, ","), "port": strings.Join(ports, ","), "dbname": u.Database, "user": u.User, "password": u.Password,
	}}
	var errs []error
	for _, p := range u.Params {
		if err := j.read(p); err != nil {
			errs = append(errs, sqlsink.Bad("dsn", "%w", err))
		}
	}
	if j.ssl { // libpq would read it as require
		j.mode = cmp.Or(j.mode, j.ofFactory, dburl.VerifyFull)
	}
	if j.mode != dburl.Disable {
		j.mode = max(j.mode, j.ofFactory)
	}
	j.keywords["sslmode"] = j.mode.String()
	return j, errors.Join(errs...)
}

var firstSchema = regexp.MustCompile(`^\s*(?:"([^"$][^"]*)"|([^\s",$][^\s",]*))\s*(?:,|$)`)

func (j *jdbcURL) read(p dburl.Param) (err error) {
	switch is := func(names string) bool { return dburl.Among(p.Key, names) }; {
	case is(harmless):
	case keywordOf[p.Key] != "":
		j.keywords[keywordOf[p.Key]] = p.Value
	case is("ssl") && p.Value == "require": // Aiven's spelling of sslmode=require
		j.mode = cmp.Or(j.mode, dburl.Require)
	case is("ssl"):
		j.ssl, err = p.Bool()
	case is("sslmode"):
		if j.mode = dburl.ModeOf(strings.ToLower(p.Value)); j.mode == dburl.Unset {
			return p.Refuse("must be disable, allow, prefer, require, verify-ca or verify-full")
		}
	case is("sslfactory") && p.Value == "org.postgresql.ssl.LibPQFactory":
	case is("sslfactory") && p.Value == "org.postgresql.ssl.NonValidatingFactory":
		j.ofFactory = dburl.Require
	case is("sslfactory") && p.Value == "org.postgresql.ssl.DefaultJavaSSLFactory":
		j.ofFactory = dburl.VerifyFull
	case is("currentSchema"):
		found := firstSchema.FindStringSubmatch(p.Value)
		if found == nil || checkName(found[1]+found[2]) != nil {
			return p.Refuse("must start with a schema name")
		}
		j.schema, j.keywords["search_path"] = found[1]+sqlsink.LowerASCII(found[2]), p.Value
	case is("connectTimeout loginTimeout"):
		seconds, err := p.Count()
		j.wait = max(j.wait, seconds)
		j.keywords["connect_timeout"] = strconv.Itoa(j.wait)
		return err
	case is("targetServerType"):
		if !dburl.Among(p.Value, "any primary master preferPrimary") {
			return p.Refuse("must be primary, because the sink writes to the database")
		}
	case is("loadBalanceHosts"):
		on, err := p.Bool()
		if on {
			j.keywords["load_balance_hosts"] = "random"
		}
		return err
	case is("readOnly"):
		return p.OnlyOff("must be false, because the sink writes to the database")
	case is("sslfactory sslfactoryarg sslhostnameverifier sslpasswordcallback socketFactory socketFactoryArg " +
		"cloudSqlInstance authenticationPluginClassName"):
		return p.Refuse("is not supported, because it requires a Java class: remove it, and connect with an address, a password, and the sslmode and sslrootcert settings")
	default:
		return p.Unknown()
	}
	return err
}

// connString returns the URL as libpq's keywords.
func (j *jdbcURL) connString() (dsn string) {
	for _, key := range slices.Sorted(maps.Keys(j.keywords)) {
		dsn = withKeyword(dsn, key, j.keywords[key])
	}
	return dsn
}

// currentSchema returns the schema that a JDBC URL names, or "". It reads the DSN as it was
// loaded, so that a renewed secret cannot move the destination.
func (s *Settings) currentSchema() string {
	if !isJDBC(string(s.DSN)) {
		return ""
	}
	j, err := parseJDBC(string(s.DSN))
	if err != nil {
		return "" // Check reports it
	}
	return j.schema
}
