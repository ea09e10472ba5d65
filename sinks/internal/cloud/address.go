package cloud

import (
	"errors"
	"net/url"
	"regexp"
	"strings"

	"forebay/internal/base/setting"
)

// ParseEndpoint returns an address without a slash at its end. Its error does not quote the
// address, which might hold a password or a signature.
func ParseEndpoint(address string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
		u.User != nil || strings.ContainsAny(address, "?#") {
		return nil, errors.New(`want http or https and a host, without a login or a query, such as "https://store.example.com"`)
	}
	u.Host = strings.ToLower(u.Host)
	return u, nil
}

// ValidateEndpoint checks the keys endpoint and tls.
func ValidateEndpoint(report setting.Report, endpoint string, tls *setting.ClientTLS) {
	if _, err := ParseEndpoint(endpoint); err != nil && endpoint != "" {
		report("endpoint", "%v", err)
	}
	tls.Validate(report.Under("tls"))
	if tls != nil && strings.HasPrefix(endpoint, "http:") {
		report("tls", "has no effect on an endpoint that begins with http: remove it, or use https")
	}
}

// Folder returns a path with a slash at its end and none at its start, or "".
func Folder(path string) string {
	return strings.TrimPrefix(strings.Trim(path, "/")+"/", "/")
}

// maxPrefix leaves room for a path and a file's name in the 1,024 bytes of an object's name.
const maxPrefix = 200

var badFolder = regexp.MustCompile(`(^|/)\.{0,2}/|[\x00-\x1f\\]`)

// ValidatePrefixes checks the keys prefix and statePrefix.
func ValidatePrefixes(report setting.Report, prefix, state string) {
	for i, path := range []string{prefix, state} {
		if len(path) > maxPrefix || badFolder.MatchString(Folder(path)) {
			report([]string{"prefix", "statePrefix"}[i], `%q is not a folder: want a relative path of at most %d bytes, such as "raw/clicks"`, path, maxPrefix)
		}
	}
	if state != "" && strings.HasPrefix(Folder(state), Folder(prefix)) {
		report("statePrefix", `%q lies within prefix, where loaders would read it: want two separate folders, such as "clicks" and "state/clicks"`, state)
	}
}
