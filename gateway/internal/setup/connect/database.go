package connect

import (
	"cmp"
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
	jdbcURL = regexp.MustCompile(`^jdbc:(postgresql|mysql|mariadb)://[^/?]*/?([^?]*)|^jdbc:sqlite:([^?]+)$`)
	// namesDatabase finds the kind of database in a dialect or in the name of a reference.
	namesDatabase = regexp.MustCompile(`(?i)(postgres|(?:\b|_)pg(?:\b|_))|mysql|mariadb`)
)

func (p *pipeline) database(userKey string) (d database) {
	const key = "connection.url"
	s := p.settings
	raw := s.raw(key)
	hint := namesDatabase.FindStringSubmatch(cmp.Or(s.of.Settings["dialect.name"], s.of.Settings["hibernate.dialect"], raw))
	scheme := "jdbc:mysql"
	if hint == nil || hint[1] != "" {
		scheme = "jdbc:postgresql"
	}
	a := p.addressOf(s, key, "", scheme)
	parts := jdbcURL.FindStringSubmatch(a.text)
	switch {
	case parts == nil && a.startsWithVariable() && hint != nil:
		parts = jdbcURL.FindStringSubmatch(scheme + "://")
		s.notef("The import assumes that %s starts with %s:, because it cannot resolve that part.", key, scheme)
	case parts == nil && a.startsWithVariable():
		s.refuse(key, "the kind of database is unknown, because the URL cannot be resolved on this machine: replace it with its value, "+
			"in which the host, the database and the password can remain references")
		return database{kind: "postgres"}
	case parts == nil:
		s.refuse(key, "Forebay writes only to PostgreSQL, MySQL, MariaDB and SQLite")
		return database{kind: "postgres"}
	case parts[3] != "":
		return database{kind: "sqlite", keys: entries{tomldoc.Text("path", withReferences(parts[3]))}}
	}
	d = database{kind: "mysql", name: parts[2]}
	if parts[1] == "postgresql" {
		d.kind = "postgres"
	}
	d.keys.text("dsn", a.withoutSecrets(a.text, "dsn"))
	d.keys.text("user", p.identity(s, userKey, "user"))
	d.keys.text("password", p.secret(s, "connection.password", "password"))
	return d
}
