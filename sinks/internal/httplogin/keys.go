// Package httplogin authenticates requests to HTTP servers with a bearer token, custom headers,
// OAuth 2, AWS SigV4 or a client certificate. It relies on package auth to obtain the credentials.
// A [Login] is safe for concurrent use.
package httplogin

import (
	"cmp"
	"errors"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/base/auth"
	"forebay/internal/base/setting"
	"forebay/sinks"
)

// Keys say how to log in. A kind embeds them in its table.
type Keys struct {
	Token   setting.Secret            `toml:"token,omitempty" since:"0.4"`
	Headers map[string]setting.Secret `toml:"headers,omitempty" since:"0.4"`
	OAuth   *setting.OAuth            `toml:"oauth,omitempty" since:"0.4"`
	SigV4   *SigV4                    `toml:"sigv4,omitempty" since:"0.4"`
	TLS     *setting.ClientTLS        `toml:"tls,omitempty" since:"0.4"`
}

// SigV4 is the table sigv4. Service and region default to those in the server's host name.
type SigV4 struct {
	Service string `toml:"service,omitempty"`
	setting.AWS
}

var (
	headerName = regexp.MustCompile(`^[\w.-]+$`)
	awsHost    = regexp.MustCompile(`[/.](glue|s3tables|execute-api)(?:-fips)?\.([a-z0-9-]+)\.(?:vpce\.)?(?:amazonaws\.com|api\.aws)`)
	// searchHost has the region first.
	searchHost = regexp.MustCompile(`\.([a-z0-9-]+)\.(es|aoss)\.amazonaws\.com`)
)

// IsHeaderName tells whether a header can have this name.
func IsHeaderName(name string) bool { return headerName.MatchString(name) }

// ValidateLogin reports each broken rule. server is the value of the key serverKey. others are the
// keys of further logins that are configured.
func (k *Keys) ValidateLogin(report setting.Report, serverKey, server string, others ...string) {
	k.TLS.Validate(report.Under("tls"))
	if k.TLS != nil && strings.HasPrefix(server, "http:") {
		report("tls", "requires %s to start with https://", serverKey)
	}
	logins := append(k.Logins(), others...)
	for _, name := range slices.Sorted(maps.Keys(k.Headers)) {
		if !headerName.MatchString(name) {
			report("headers", "%q is not a valid HTTP header name", name)
		}
		if strings.EqualFold(name, "Authorization") {
			logins = append(logins, "headers."+name)
		}
	}
	if len(logins) > 1 {
		report(logins[0], "cannot be combined with %s; configure only one authentication method", logins[1])
	}
	if k.OAuth != nil {
		k.OAuth.ValidateClient(report.Under("oauth"))
	}
	if k.SigV4 != nil {
		signing := k.Signing(server)
		setting.Required(report, "sigv4.service", signing.Service, `"glue" or "es"`)
		signing.Validate(report.Under("sigv4"))
	}
}

// ValidateURL reports a text that is neither empty nor a server's URL. It does not quote it.
func ValidateURL(report setting.Report, key, text, example string) {
	switch u, err := url.Parse(text); {
	case text == "":
	case err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http"):
		report(key, "expected an http or https URL, such as %s", example)
	case u.User != nil:
		report(key, "must not contain a user name or password; set the credentials with the authentication keys instead")
	}
}

// CheckLogin reads the files that the keys name. It contacts nobody.
func (k *Keys) CheckLogin() error {
	var problems []error
	if _, err := k.TLS.Load(); err != nil {
		problems = append(problems, &sinks.SettingError{Key: "tls", Err: err})
	}
	if err := auth.CheckOAuth(k.OAuth); err != nil {
		problems = append(problems, &sinks.SettingError{Key: "oauth.ca", Err: err})
	}
	return errors.Join(problems...)
}

// Logins lists the keys of the configured logins.
func (k *Keys) Logins() (keys []string) {
	if k.Token != "" {
		keys = append(keys, "token")
	}
	if k.OAuth != nil {
		keys = append(keys, "oauth")
	}
	if k.SigV4 != nil {
		keys = append(keys, "sigv4")
	}
	return keys
}

// Signing returns the table sigv4 with its defaults.
func (k *Keys) Signing(server string) SigV4 {
	s := *k.SigV4
	if host := awsHost.FindStringSubmatch(server); host != nil {
		s.Service, s.Region = cmp.Or(s.Service, host[1]), cmp.Or(s.Region, host[2])
	} else if host := searchHost.FindStringSubmatch(server); host != nil {
		s.Service, s.Region = cmp.Or(s.Service, host[2]), cmp.Or(s.Region, host[1])
	}
	return s
}
