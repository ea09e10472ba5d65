// Package dburl parses the database URLs that JDBC drivers and cloud consoles use. It only splits a
// URL into its parts; each sink decides what the parameters mean.
//
// Its errors never quote a parameter's value or anything else that could be part of a password.
package dburl

import (
	"errors"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// URL is SCHEME://USER:PASSWORD@HOST:PORT,HOST:PORT/DATABASE?NAME=VALUE&NAME=VALUE, decoded.
type URL struct {
	// User and Password may also come from the parameters of these names.
	User, Password string
	// Hosts has at least one entry.
	Hosts    []Host
	Database string
	// Params has the other parameters, each once.
	Params []Param
}

// Host is one server. Port is "" if the URL gives none.
type Host struct{ Name, Port string }

var (
	scheme = regexp.MustCompile(`(?i)^\s*((?:jdbc(?::[a-z0-9+-]+)+)|[a-z][a-z0-9+]*)://`)
	host   = regexp.MustCompile(`^(?:([\w.-]+)|\[([\w:.%]+)\])(?::(\d+))?$`)

	errMalformed = errors.New("must have the form host:port/database?name=value&name=value after the two slashes; " +
		"a password in a URL must be percent-encoded, or you can put it unencoded in the password setting")
)

// Scheme returns what stands before "://", in lower case. It is "" if text is no URL.
func Scheme(text string) string {
	if found := scheme.FindStringSubmatch(text); found != nil {
		return strings.ToLower(found[1])
	}
	return ""
}

// Parse splits a URL of any scheme. It refuses one in which a password could pass as another
// part, because errors of a server quote those parts.
func Parse(text string) (*URL, error) {
	_, rest, _ := strings.Cut(strings.TrimSpace(text), "://")
	rest, query, _ := strings.Cut(rest, "?")
	authority, path, _ := strings.Cut(rest, "/")
	at := strings.LastIndexByte(authority, '@')
	user, password, _ := strings.Cut(authority[:max(at, 0)], ":")
	u := &URL{User: user, Password: password, Database: path}
	if strings.ContainsAny(path, "@/;&=#") || strings.Contains(user, "=") {
		return nil, errMalformed
	}
	for _, part := range []*string{&u.User, &u.Password, &u.Database} {
		var err error
		if *part, err = url.PathUnescape(*part); err != nil {
			return nil, errMalformed
		}
	}
	for address := range strings.SplitSeq(authority[at+1:], ",") {
		found := host.FindStringSubmatch(address)
		if found == nil {
			return nil, errMalformed
		}
		if port, err := strconv.ParseUint(found[3], 10, 16); found[3] != "" && (err != nil || port == 0) {
			return nil, errMalformed
		}
		u.Hosts = append(u.Hosts, Host{found[1] + found[2], found[3]})
	}
	// MariaDB's driver takes the values as they stand.
	if err := u.readQuery(query, Scheme(text) != "jdbc:mariadb"); err != nil {
		return nil, err
	}
	return u, nil
}

var paramName = regexp.MustCompile(`^[A-Za-z][\w.-]*$`)

func (u *URL) readQuery(query string, encoded bool) (err error) {
	seen, afterPassword := map[string]string{}, false
	for i, pair := range strings.FieldsFunc(query, func(r rune) bool { return r == '&' }) {
		p := Param{number: i + 1, afterPassword: afterPassword}
		p.name, p.Value, _ = strings.Cut(pair, "=")
		p.Key = Fold(p.name)
		secret := strings.Contains(p.Key, "password") && !strings.HasPrefix(p.Key, "allow")
		if !paramName.MatchString(p.name) || (!secret && strings.Contains(Fold(p.Value), "password=")) {
			return errMalformed
		}
		if encoded {
			if p.Key == "password" && strings.Contains(p.Value, "+") {
				return p.Refuse("contains a +, which could mean a space: write %2B for a plus sign and %20 for a space, or use the password setting")
			}
			if p.Value, err = url.QueryUnescape(p.Value); err != nil {
				return errMalformed
			}
		}
		switch before, twice := seen[p.Key]; {
		case twice && before != p.Value:
			return p.Refuse("is specified twice with different values: remove one of them")
		case twice:
		case p.Key == "user":
			u.User = p.Value
		case p.Key == "password":
			u.Password = p.Value
		default:
			u.Params = append(u.Params, p)
		}
		seen[p.Key], afterPassword = p.Value, afterPassword || secret
	}
	return nil
}
