package cloud

import (
	"errors"
	"net/url"
	"strings"

	"forebay/internal/base/setting"
)

// ParseEndpoint returns an address without a slash at its end. Its error does not quote the
// address, which might hold a password or a signature.
func ParseEndpoint(address string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" ||
		u.User != nil || strings.ContainsAny(address, "?#") {
		return nil, errors.New(`expected an http or https URL with a host and no credentials or query, such as "https://store.example.com"`)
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
		report("tls", "has no effect because the endpoint uses http; remove tls, or use an https endpoint")
	}
}
