package mysql

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"forebay/sinks"
	"forebay/sinks/internal/dbdial"
	"forebay/sinks/internal/dburl"
	"forebay/sinks/sqlsink"
)

// connectWait bounds the making of a connection, unless the DSN has timeout.
const connectWait = 10 * time.Second

// driverConfig parses the settings with the current secrets, and reads the files that they name.
// Its error never quotes the DSN.
func (s *Settings) driverConfig(env sinks.Env) (*mysql.Config, error) {
	config, asked, err := s.address(env.Secret("dsn", s.DSN))
	if err != nil {
		return nil, err
	}
	config.User, config.Passwd = cmp.Or(s.User, config.User), cmp.Or(env.Secret("password", s.Password), config.Passwd)
	if asked.isURL && config.User == "" {
		return nil, sqlsink.Bad("dsn", "does not specify a user: add the user setting")
	}
	if err := s.secure(config, asked); err != nil {
		return nil, err
	}
	config.Timeout, config.Logger = cmp.Or(config.Timeout, connectWait), &mysql.NopLogger{}
	config.InterpolateParams, config.MultiStatements, config.AllowAllFiles, config.ParseTime = true, false, false, false
	config.MaxAllowedPacket = 0 // the driver asks the server
	return config, config.Apply(mysql.Charset("utf8mb4", "utf8mb4_bin"))
}

// address reads the DSN, or else the keys that it replaces.
func (s *Settings) address(dsn string) (*mysql.Config, security, error) {
	if dburl.Scheme(dsn) != "" {
		return parseURL(dsn)
	}
	if dsn == "" {
		config := mysql.NewConfig()
		config.Net, config.Addr, config.DBName = "tcp", net.JoinHostPort(s.Host, strconv.Itoa(s.Port)), s.Database
		if strings.HasPrefix(s.Host, "/") {
			config.Net, config.Addr = "unix", s.Host
		}
		return config, security{}, nil
	}
	config := parseDSN(dsn)
	if config == nil {
		return nil, security{}, sqlsink.Bad("dsn", `has an invalid format or parameter: expected a URL such as "mysql://user@host:3306/database" `+
			`or the form "user:password@tcp(host:3306)/database"`)
	}
	for _, name := range slices.Sorted(maps.Keys(config.Params)) {
		// The driver would log in without TLS, and then try to set a variable of this name.
		if dburl.Among(name, tlsSwitches+" sslMode ssl-ca") {
			return nil, security{}, sqlsink.Bad("dsn", "the parameter %s is supported only in a URL: use the sslmode and tls settings instead", name)
		}
	}
	return config, security{mode: modesOfURLs[dburl.Fold(config.TLSConfig)]}, nil
}

// parseDSN returns nil for a DSN that is not valid, or in which the driver would misread a part.
// A misread password would show in errors.
func parseDSN(dsn string) *mysql.Config {
	_, parameters, _ := strings.Cut(dsn[strings.LastIndexByte(dsn, '/')+1:], "?")
	for parameter := range strings.SplitSeq(parameters, "&") {
		// The driver panics on the parameter strict. It would send the parameter password to the
		// server as SET password = ….
		if key, _, _ := strings.Cut(parameter, "="); key == "strict" || strings.EqualFold(key, "password") {
			return nil
		}
	}
	config, err := mysql.ParseDSN(dsn)
	switch {
	case err != nil, config.DBName == "", !slices.Contains([]string{"tcp", "tcp4", "tcp6", "unix"}, config.Net):
		return nil
	case !strings.Contains(dsn, config.Net+"("), strings.Contains(dsn, config.Net+"()/"):
		return nil // the driver would choose an address
	case strings.HasPrefix(config.Passwd, "//"):
		return nil // a URL would pass as the user "mysql"
	}
	return config
}

// sessionSQL replaces the server's defaults. Without the strict mode, the server would cut or
// replace a value that does not fit, and a default sql_select_limit would hide rows.
const sessionSQL = `SET NAMES utf8mb4, SESSION
	sql_mode = '` + strictModes + `,` + noZeroDates + `',
	time_zone = '+00:00', autocommit = 1, completion_type = 'NO_CHAIN', unique_checks = 1, foreign_key_checks = 1,
	sql_quote_show_create = 1, sql_select_limit = 18446744073709551615, ` + longLockWaits

// Dial implements [sqlsink.Dialect]. A refused password is a temporary error, because the next
// attempt reads the secret again.
func (d *dialect) Dial(ctx context.Context, mark sqlsink.Mark) (sqlsink.Conn, error) {
	config, err := d.settings.driverConfig(d.env)
	if err != nil {
		return nil, err
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, config.Timeout)
	defer cancel()
	raw, err := connector.Connect(limited)
	if err != nil {
		return nil, &dbdial.Error{Failures: []dbdial.Failure{describeConnect(config.Addr, err)}, Err: err}
	}
	c := &conn{dialect: d, raw: raw.(driverConn), database: config.DBName}
	if err := c.setUp(ctx, mark); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *conn) setUp(ctx context.Context, mark sqlsink.Mark) error {
	if err := c.readServerZone(ctx); err != nil {
		return err
	}
	for _, statement := range []string{sessionSQL, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"} {
		if err := c.Exec(ctx, statement); err != nil {
			return err
		}
	}
	rows, err := c.Query(ctx, "SELECT VERSION(), @@max_allowed_packet, @@innodb_flush_log_at_trx_commit")
	if err != nil {
		return err
	}
	c.version = rows[0][0]
	// Both collations compare bytes, and count trailing spaces.
	c.collation = "utf8mb4_0900_bin"
	if strings.Contains(c.version, "MariaDB") {
		c.collation = "utf8mb4_nopad_bin"
	}
	if c.maxPacket, err = strconv.Atoi(rows[0][1]); err != nil {
		return errors.New("the server did not report a valid max_allowed_packet")
	}
	c.skipsSyncs = rows[0][2] == "0" || rows[0][2] == "2"
	return c.label(ctx, mark)
}

// warnOfServer logs each of the server's doubtful settings once for the sink.
func (c *conn) warnOfServer() {
	logger := c.env.Logger
	if logger == nil {
		return
	}
	if c.serverZone != "" && c.settings.TimeZone == "" && !c.zoneChecked.Swap(true) {
		logger.Warn("the database server's time zone is not UTC but the sink uses UTC, "+
			"so CURRENT_TIMESTAMP yields a different local time for the sink than for other clients: "+
			`set mysql.timeZone to the server's time zone, or to "UTC" to keep this behavior`, "zone", c.serverZone)
	}
	if c.skipsSyncs && !c.warned.Swap(true) {
		logger.Warn("the database server does not sync commits to disk, so it can lose batches in a power failure: set innodb_flush_log_at_trx_commit = 1")
	}
}
