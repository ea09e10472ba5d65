package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"forebay/sinks"
	"forebay/sinks/internal/dburl"
	"forebay/sinks/sqlsink"
)

// connectWait bounds the connection to one host, unless the DSN has connect_timeout.
const connectWait = 10 * time.Second

// connString joins the DSN and the other keys, with the current secrets.
func (s *Settings) connString(env sinks.Env) (string, error) {
	dsn := env.Secret("dsn", s.DSN)
	switch {
	case isJDBC(dsn):
		j, err := parseJDBC(dsn)
		if err != nil {
			return "", err
		}
		if err := dburl.ModeOf(s.SSLMode).Covers(j.mode); err != nil {
			return "", sqlsink.Bad("sslmode", "%w", err)
		}
		dsn = j.connString()
	case !isURL(dsn) && (dburl.Scheme(dsn) != "" || strings.HasPrefix(dsn, "jdbc:")):
		// The driver would send all before the first = to a local server, as a setting's name.
		return "", sqlsink.Bad("dsn", "has an unsupported URL scheme: the URL must start with postgres://, postgresql:// or jdbc:postgresql://")
	}
	pairs := [][2]string{
		{"user", s.User},
		{"password", env.Secret("password", s.Password)},
		{"sslmode", s.SSLMode},
		{"sslrootcert", s.SSLRootCert},
		{"sslcert", s.SSLCert},
		{"sslkey", s.SSLKey},
		{"sslpassword", env.Secret("sslpassword", s.SSLPassword)},
	}
	if dsn == "" {
		pairs = append(pairs, [][2]string{{"host", s.Host}, {"port", strconv.Itoa(s.Port)}, {"dbname", s.Database}}...)
	}
	for _, pair := range pairs {
		dsn = withKeyword(dsn, pair[0], pair[1])
	}
	return dsn, nil
}

func isURL(dsn string) bool {
	return strings.HasPrefix(dsn, "postgres://") || strings.HasPrefix(dsn, "postgresql://")
}

var (
	// userInfo matches a URL up to its host. A ? in there does not begin the parameters.
	userInfo = regexp.MustCompile(`^\w+://[^@/]*@`)
	// openEnded matches keywords whose last has no value. It would take the next one as its value.
	openEnded = regexp.MustCompile(`(?s)^(\s*[^\s=]+\s*=\s*('(\\.|[^'\\])*'|(\\.|[^\s\\])+\s))*\s*[^\s=']+\s*=\s*$`)
)

// withKeyword overrides a keyword in either of libpq's forms, unless the value is empty.
func withKeyword(dsn, key, value string) string {
	switch {
	case value == "":
		return dsn
	case !isURL(dsn):
		if openEnded.MatchString(dsn) {
			dsn += "''"
		}
		return dsn + " " + key + "='" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value) + "'"
	case !strings.Contains(userInfo.ReplaceAllString(dsn, ""), "?"):
		dsn += "?"
	case !strings.HasSuffix(dsn, "?") && !strings.HasSuffix(dsn, "&"):
		dsn += "&"
	}
	return dsn + key + "=" + strings.ReplaceAll(url.QueryEscape(value), "+", "%20")
}

// connConfig parses the settings and reads the files that they name. Its error never quotes the
// DSN. The driver's own error does, and may miss the password in a malformed one.
func (s *Settings) connConfig(env sinks.Env) (*pgconn.Config, error) {
	dsn, err := s.connString(env)
	if err != nil {
		return nil, err
	}
	malformed := sqlsink.Bad("dsn", `must be a URL such as "postgres://user@host:5432/database" or a keyword string such as "host=db dbname=shop"; `+
		"a password in a URL must be percent-encoded, or you can put it unencoded in the password setting")
	config, err := pgconn.ParseConfig(dsn)
	if err == nil && hostaddrAlone(config) != "" {
		config, err = pgconn.ParseConfig(withKeyword(dsn, "host", hostaddrAlone(config)))
	}
	if parse, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		bare := *parse
		bare.ConnString = ""
		_, reason, _ := strings.Cut(bare.Error(), "`: ")
		if strings.HasPrefix(reason, "failed to parse") {
			return nil, malformed
		}
		if isURL(dsn) && strings.Contains(dsn, "@") && !userInfo.MatchString(dsn) && strings.Contains(reason, " port") {
			return nil, malformed // a / in the password has made a port of its start
		}
		return nil, fmt.Errorf("invalid connection settings: %s", reason)
	}
	// With an @ in the wrong place, a part of the password would show as the host or the database.
	hasAt := func(f *pgconn.FallbackConfig) bool { return strings.Contains(f.Host, "@") }
	if err != nil || strings.Contains(config.Host, "@") || slices.ContainsFunc(config.Fallbacks, hasAt) ||
		(s.DSN != "" && strings.Contains(config.Database, "@")) || strings.Contains(config.User+config.Database, "password=") {
		return nil, malformed
	}
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, connectWait)
	if config.ValidateConnect == nil { // of several hosts, take the primary
		config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	config.RuntimeParams["client_encoding"] = "UTF8"
	return config, applyKeywords(config)
}

// Dial implements [sqlsink.Dialect]. A refused password is a temporary error, because the next
// attempt reads the secret again.
func (d *dialect) Dial(ctx context.Context, mark sqlsink.Mark) (sqlsink.Conn, error) {
	config, err := d.settings.connConfig(d.env)
	if err != nil {
		return nil, err
	}
	pg, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, explainConnect(err)
	}
	c := &conn{pg: pg, stages: map[string]bool{}}
	c.serve(d, mark)
	return c, nil
}
