package hdfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/user"
	"path"
	"regexp"
	"strconv"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

const (
	apiPath      = "/webhdfs/v1"
	defaultUmask = "022"
	// These are the NameNode's default ports since Hadoop 3.
	httpPort, httpsPort = "9870", "9871"
)

// Access holds the keys that say how to reach HDFS, and how to make files there.
type Access struct {
	NameNodes   []string           `toml:"nameNodes" since:"0.4"`
	TLS         *setting.ClientTLS `toml:"tls,omitempty" since:"0.4"`
	User        string             `toml:"user,omitempty" since:"0.4"`
	Password    setting.Secret     `toml:"password,omitempty" since:"0.4"`
	Kerberos    *setting.Kerberos  `toml:"kerberos,omitempty" since:"0.4"`
	Replication int                `toml:"replication,omitempty" since:"0.4"`
	Umask       string             `toml:"umask,omitempty" since:"0.4"`
}

// ValidateAccess reports the broken rules. The zero value breaks none.
func (a *Access) ValidateAccess(report setting.Report) {
	plain := false
	for _, address := range a.NameNodes {
		if u, err := parseAddress(address); err != nil {
			report("nameNodes", "%v", err)
		} else if u.Scheme == "http" {
			plain = true
		}
	}
	a.TLS.Validate(report.Under("tls"))
	if a.TLS != nil && plain {
		report("tls", "has no effect on a nameNodes address that uses http; remove tls, or use https")
	}
	switch {
	case a.Kerberos != nil && a.User == "":
		report("kerberos", `requires user to be set to the principal, such as "forebay@EXAMPLE.COM"`)
	case a.Kerberos != nil && (a.Kerberos.Keytab == "") == (a.Password == ""):
		report("kerberos", "requires exactly one of kerberos.keytab and password")
	case a.Password != "" && a.User == "":
		report("password", "requires user")
	case a.sendsPassword() && plain:
		report("password", "%v", errClearText)
	}
	setting.Within(report, "replication", a.Replication, 0, 512, "0", "512")
	if _, err := a.umask(); err != nil {
		report("umask", "%v", err)
	}
}

// CheckLogin reads the certificates and the keytab. It contacts nobody.
func (a *Access) CheckLogin(env sinks.Env) error {
	_, err := newLogin(a, env)
	return errors.Join(storekind.CheckTLS(a.TLS), err)
}

var errClearText = errors.New("would be sent in clear text; use https, or add a kerberos table if this is the password of a Kerberos principal")

// sendsPassword tells whether the login is HTTP's basic one, as Knox has it.
func (a *Access) sendsPassword() bool { return a.Password != "" && a.Kerberos == nil }

func (a *Access) umask() (uint64, error) {
	mask, err := strconv.ParseUint(cmp.Or(a.Umask, defaultUmask), 8, 6)
	if err != nil {
		return 0, fmt.Errorf(`invalid umask %q: expected "000" to "077", so that the owner keeps all permissions`, a.Umask)
	}
	return mask, nil
}

// userName chooses the user as Hadoop's own client does.
func (a *Access) userName() (string, error) {
	if name := cmp.Or(a.User, os.Getenv("HADOOP_USER_NAME")); name != "" {
		return name, nil
	}
	current, err := user.Current()
	if err != nil {
		return "", fmt.Errorf("is required because the name of this process's user cannot be determined: %w", err)
	}
	return current.Username, nil
}

// parseAddress returns the address without the path of the API. Its error quotes only the host,
// because the rest might hold a password.
func parseAddress(address string) (*url.URL, error) {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, errAddress
	}
	switch u.Scheme {
	case "http", "https":
		u.Path = strings.TrimSuffix(strings.TrimRight(u.Path, "/"), apiPath)
		return u, nil
	case "hdfs":
		return nil, fmt.Errorf("hdfs:// is Hadoop's RPC protocol, but the sink uses WebHDFS; specify each NameNode's dfs.namenode.http-address, such as %q", webAddress(u, false))
	case "webhdfs", "swebhdfs":
		return nil, fmt.Errorf("%s:// addresses are not supported; use %q instead", u.Scheme, webAddress(u, false))
	}
	return nil, errAddress
}

var errAddress = errors.New(`expected an http or https URL with a host and a port, such as "http://nn1.example.com:9870"`)

// webAddress returns the usual address of WebHDFS for one of Hadoop's locations.
func webAddress(location *url.URL, secure bool) string {
	scheme, port := "http://", httpPort
	if secure || location.Scheme == "swebhdfs" {
		scheme, port = "https://", httpsPort
	}
	if location.Scheme != "hdfs" {
		port = cmp.Or(location.Port(), port)
	}
	return scheme + net.JoinHostPort(location.Hostname(), port)
}

var badDir = regexp.MustCompile(`^[^/]|/\.{0,2}/|[\x00-\x1f:]`)

func checkDir(dir string) error {
	if _, rest, pasted := strings.Cut(dir, "://"); pasted {
		_, rest, _ = strings.Cut(rest, "/")
		return fmt.Errorf("expected only the path, %q; the server's address belongs in nameNodes", "/"+rest)
	}
	if badDir.MatchString(strings.TrimSuffix(dir, "/") + "/") {
		return fmt.Errorf(`%q is not a valid HDFS directory: expected an absolute path without colons, such as "/data/clicks"`, dir)
	}
	return nil
}

// OpenLocation gives the directory at a location such as hdfs://ns/a/b. Without NameNodes, it asks
// the location's host. Catalogs vend no credentials for HDFS.
func (a *Access) OpenLocation(_ context.Context, env sinks.Env, location *url.URL, _ storekind.Vended) (store.Store, error) {
	access := *a
	if len(a.NameNodes) == 0 {
		if location.Hostname() == "" {
			return nil, fmt.Errorf("location %s does not specify a NameNode; set nameNodes", location.Redacted())
		}
		access.NameNodes = []string{webAddress(location, a.TLS != nil)}
	}
	if err := checkDir(location.Path); err != nil {
		return nil, err
	}
	fs, err := newFileSystem(&access, env)
	if err != nil {
		return nil, err
	}
	dir := path.Join("/", location.Path)
	return newFolder(fs, dir, dir), nil
}
