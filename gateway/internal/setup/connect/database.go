package connect

import (
	"regexp"

	"forebay/gateway/internal/setup/tomldoc"
)

// database is a translated JDBC URL.
type database struct {
	// kind is that of the sink, and name that of the database in the URL.
	kind, name string
	keys       entries
}

var (
	jdbcURL         = regexp.MustCompile(`^jdbc:(postgresql|mysql|mariadb)://[^/?]*/?([^?]*)|^jdbc:sqlite:([^?]+)$`)
	mayHavePassword = regexp.MustCompile(`(?i)password|pwd|//[^/]*@`)
)

func (p *pipeline) database(userKey string) (d database) {
	s := p.settings
	address, unresolved := s.resolve("connection.url")
	if unresolved != "" {
		address = s.raw("connection.url")
	}
	parts := jdbcURL.FindStringSubmatch(address)
	switch {
	case parts == nil && unresolved != "":
		s.text("connection.url")
		return database{kind: "postgres"}
	case parts == nil:
		s.refuse("connection.url", "Forebay writes only to PostgreSQL, MySQL, MariaDB and SQLite")
		return database{kind: "postgres"}
	case parts[3] != "":
		return database{kind: "sqlite", keys: entries{tomldoc.Text("path", parts[3])}}
	case unresolved != "" || mayHavePassword.MatchString(address):
		address = p.secret(s, "connection.url", "dsn")
	}
	d = database{kind: "mysql", name: parts[2]}
	if parts[1] == "postgresql" {
		d.kind = "postgres"
	}
	d.keys.text("dsn", address)
	d.keys.text("user", p.identity(s, userKey, "user"))
	d.keys.text("password", p.secret(s, "connection.password", "password"))
	return d
}
