package scaffold

import (
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

// destination is what --to says. No error about it quotes the URL, which may hold a password.
type destination struct {
	// kind is a kind of sink, and keys say where it writes.
	kind string
	keys []tomldoc.Entry
	// place describes it for people. path is the absolute path of a directory or an SQLite file.
	place, path string
	secrets     []file
	// namespace is that of an Iceberg table whose name has none.
	namespace string
}

func (d destination) hasTables() bool {
	return slices.Contains([]string{"postgres", "mysql", "sqlite", kindIceberg}, d.kind)
}

const destinationForms = "postgres://USER@HOST/DATABASE, mysql://USER@HOST/DATABASE, sqlite:FILE, iceberg:URL, a directory, " +
	"s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/PREFIX"

var (
	scheme       = regexp.MustCompile(`(?i)^(?:jdbc:)?([a-z][a-z0-9+]*):(.*)$`)
	databaseFile = regexp.MustCompile(`(?i)\.(db|sqlite3?)$`)
)

// parseDestination names the files of secrets after the sink.
func parseDestination(to, sink string) (destination, error) {
	to = strings.TrimSpace(to)
	parts := scheme.FindStringSubmatch(to)
	if parts == nil {
		return plainPath(to)
	}
	switch name, rest := strings.ToLower(parts[1]), parts[2]; name {
	case "postgres", "postgresql":
		return database("postgres", to, sink)
	case "mysql", "mariadb":
		return database("mysql", to, sink)
	case "sqlite":
		return local("sqlite", "path", strings.TrimPrefix(rest, "//"))
	case kindIceberg:
		return icebergCatalog(rest, sink)
	case "file":
		return local("file", "dir", strings.TrimPrefix(rest, "//"))
	case "s3", "s3a":
		return bucket("s3", to, "endpoint", "region")
	case "gs", "gcs":
		return bucket("gcs", to, "endpoint")
	case "abfss", "abfs", "wasbs", "az":
		return container(to)
	default:
		return destination{}, usage("unsupported --to destination: expected %s. For other kinds of sink, see `forebay config example`", destinationForms)
	}
}

// plainPath refuses what is more likely a database without its scheme than a directory.
func plainPath(path string) (destination, error) {
	switch {
	case databaseFile.MatchString(path):
		return destination{}, usage("--to %s is ambiguous: use sqlite:%[1]s for a database, or file:%[1]s for a directory", path)
	case strings.ContainsAny(path, ":@="):
		return destination{}, usage("invalid --to: expected %s. If you mean a directory with this name, add the prefix file:", destinationForms)
	}
	return local("file", "dir", path)
}

// local makes the path absolute, because a node takes a relative one from its working directory.
func local(kind, key, path string) (destination, error) {
	if path == "" || strings.HasPrefix(path, "~") {
		return destination{}, usage("--to requires a path, and the path cannot start with ~")
	}
	path, err := filepath.Abs(path)
	return destination{kind: kind, keys: []tomldoc.Entry{tomldoc.Text(key, path)}, place: path, path: path}, err
}

func database(kind, dsn, sink string) (destination, error) {
	if !strings.Contains(dsn, "://") {
		return destination{}, usage("invalid --to: expected %s://USER@HOST/DATABASE", kind)
	}
	d := destination{kind: kind, place: map[string]string{"postgres": "PostgreSQL", "mysql": "MySQL"}[kind]}
	switch public, password, found := cutPassword(dsn); {
	case !mayHoldPassword(dsn):
		d.keys = []tomldoc.Entry{tomldoc.Text("dsn", dsn)}
	case found && !mayHoldPassword(public):
		d.secrets = []file{secret(sink+".password", password)}
		d.keys = []tomldoc.Entry{tomldoc.Text("dsn", public), d.secrets[0].reference("password")}
	default: // only the sink knows the parameters of each driver
		d.secrets = []file{secret(sink+".dsn", dsn)}
		d.keys = []tomldoc.Entry{d.secrets[0].reference("dsn")}
	}
	return d, nil
}

// bucket takes the named parameters as keys of the sink.
func bucket(kind, to string, parameters ...string) (destination, error) {
	u, err := url.Parse(to)
	switch {
	case err != nil || u.Host == "" || u.Fragment != "":
		return destination{}, usage("invalid --to: expected %s", destinationForms)
	case u.User != nil || u.Port() != "":
		return destination{}, usage("invalid --to: the URL cannot contain credentials or a port, so use BUCKET/PREFIX?endpoint=URL after the two slashes. " +
			"The sink reads its credentials from the environment")
	}
	return inStore(kind, u, []tomldoc.Entry{tomldoc.Text("bucket", u.Host)}, parameters)
}

func container(to string) (destination, error) {
	u, err := url.Parse(to)
	if err != nil || u.User == nil || u.Fragment != "" || u.User.String() != u.User.Username() {
		return destination{}, usage("invalid --to for Azure: expected abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/PREFIX")
	}
	account, domain, _ := strings.Cut(u.Host, ".")
	if domain != "" && !strings.HasSuffix(domain, ".core.windows.net") {
		return destination{}, usage("invalid --to: outside the Azure public cloud, use abfss://CONTAINER@ACCOUNT/PREFIX?endpoint=URL")
	}
	return inStore("azure", u, []tomldoc.Entry{tomldoc.Text("account", account), tomldoc.Text("container", u.User.Username())}, []string{"endpoint"})
}

func inStore(kind string, u *url.URL, keys []tomldoc.Entry, parameters []string) (destination, error) {
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		keys = append(keys, tomldoc.Text("prefix", prefix).Because("must be used only by this sink"))
	}
	query, err := url.ParseQuery(u.RawQuery)
	refusal := usage("invalid --to: this destination accepts only these URL parameters: %s. The sink reads its credentials from the environment", strings.Join(parameters, ", "))
	if err != nil {
		return destination{}, refusal
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if !slices.Contains(parameters, name) || mayHoldPassword(query.Get(name)) {
			return destination{}, refusal
		}
		keys = append(keys, tomldoc.Text(name, query.Get(name)))
	}
	u.RawQuery = ""
	return destination{kind: kind, keys: keys, place: u.String()}, nil
}
