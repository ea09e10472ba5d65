package catalog

import (
	"cmp"
	"errors"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
)

// The values of Access.AccessDelegation.
const (
	vendedCredentials = "vended-credentials"
	noDelegation      = "none"
)

// Access holds the keys that say where a catalog is and how to log in. The kind embeds it.
type Access struct {
	// Catalog is the URL that comes before /v1.
	Catalog string `toml:"catalog" since:"0.4"`
	// Warehouse chooses among the warehouses of a catalog. Its form is up to the catalog.
	Warehouse string `toml:"warehouse,omitempty" since:"0.4"`
	// AccessDelegation says whether to ask for credentials of the storage. "" asks.
	AccessDelegation string                    `toml:"accessDelegation,omitempty" since:"0.4"`
	Token            setting.Secret            `toml:"token,omitempty" since:"0.4"`
	Headers          map[string]setting.Secret `toml:"headers,omitempty" since:"0.4"`
	OAuth            *OAuth                    `toml:"oauth,omitempty" since:"0.4"`
	SigV4            *SigV4                    `toml:"sigv4,omitempty" since:"0.4"`
	TLS              *setting.ClientTLS        `toml:"tls,omitempty" since:"0.4"`
}

// OAuth is the table oauth: a login by client credentials (RFC 6749, section 4.4).
type OAuth struct {
	// TokenURL is the catalog's own /v1/oauth/tokens by default.
	TokenURL     string         `toml:"tokenURL,omitempty"`
	ClientID     string         `toml:"clientID"`
	ClientSecret setting.Secret `toml:"clientSecret"`
	Scopes       []string       `toml:"scopes,omitempty"`
	Audience     string         `toml:"audience,omitempty"`
	// CA holds the authorities of a token server on another host than the catalog.
	CA string `toml:"ca,omitempty" file:"pem"`
}

// SigV4 is the table sigv4. Service and region default to those in the catalog's host name.
type SigV4 struct {
	Service string `toml:"service,omitempty"`
	setting.AWS
}

var (
	headerName = regexp.MustCompile(`^[\w.-]+$`)
	awsHost    = regexp.MustCompile(`[/.](glue|s3tables|execute-api)(?:-fips)?\.([a-z0-9-]+)\.(?:vpce\.)?(?:amazonaws\.com|api\.aws)`)
)

// ValidateAccess reports each broken rule. It does no I/O.
func (a *Access) ValidateAccess(report setting.Report) {
	const example = `"https://catalog.example.com/api/catalog"`
	setting.Required(report, "catalog", a.Catalog, example)
	validateURL(report, "catalog", a.Catalog, example)
	if strings.ContainsAny(a.Catalog, "?#") {
		report("catalog", "takes nothing after ? or #: use the keys warehouse and headers")
	}
	setting.OneOf(report, "accessDelegation", cmp.Or(a.AccessDelegation, vendedCredentials), vendedCredentials, noDelegation)
	a.TLS.Validate(report.Under("tls"))
	if a.TLS != nil && strings.HasPrefix(a.Catalog, "http:") {
		report("tls", "needs a catalog that begins with https://")
	}
	logins := a.logins()
	for _, name := range slices.Sorted(maps.Keys(a.Headers)) {
		if !headerName.MatchString(name) {
			report("headers", "%q is not the name of a header", name)
		}
		if strings.EqualFold(name, "Authorization") {
			logins = append(logins, "headers."+name)
		}
	}
	if len(logins) > 1 {
		report(logins[0], "and %s exclude each other: keep one", logins[1])
	}
	if o := a.OAuth; o != nil {
		validateURL(report, "oauth.tokenURL", o.TokenURL, `"https://login.example.com/oauth2/token"`)
		setting.Required(report, "oauth.clientID", o.ClientID, `"forebay"`)
		setting.Required(report, "oauth.clientSecret", o.ClientSecret, `"${env:CLIENT_SECRET}"`)
	}
	if a.SigV4 != nil {
		signing := a.signing()
		setting.Required(report, "sigv4.service", signing.Service, `"glue"`)
		signing.Validate(report.Under("sigv4"))
	}
}

func validateURL(report setting.Report, key, text, example string) {
	switch u, err := url.Parse(text); {
	case text == "":
	case err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http":
		report(key, "wants a URL such as %s", example)
	case u.User != nil:
		report(key, "holds a user: log in with token, or with oauth.clientID and oauth.clientSecret")
	}
}

// CheckAccess reads the files that the keys name. It contacts nobody.
func (a *Access) CheckAccess() error {
	var problems []error
	if _, err := a.TLS.Load(); err != nil {
		problems = append(problems, &sinks.SettingError{Key: "tls", Err: err})
	}
	if a.OAuth != nil {
		if _, err := (&setting.ClientTLS{CA: a.OAuth.CA}).Load(); err != nil {
			problems = append(problems, &sinks.SettingError{Key: "oauth.ca", Err: err})
		}
	}
	return errors.Join(problems...)
}

// URL returns the catalog's URL in one spelling. It holds no secret, even if the key is invalid.
func (a *Access) URL() string {
	u, err := url.Parse(a.Catalog)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + strings.ToLower(u.Host) + strings.TrimRight(u.EscapedPath(), "/")
}

// logins lists the keys of the configured logins.
func (a *Access) logins() (keys []string) {
	if a.Token != "" {
		keys = append(keys, "token")
	}
	if a.OAuth != nil {
		keys = append(keys, "oauth")
	}
	if a.SigV4 != nil {
		keys = append(keys, "sigv4")
	}
	return keys
}

// signing returns the table sigv4 with its defaults.
func (a *Access) signing() SigV4 {
	s := *a.SigV4
	if host := awsHost.FindStringSubmatch(a.URL()); host != nil {
		s.Service, s.Region = cmp.Or(s.Service, host[1]), cmp.Or(s.Region, host[2])
	}
	return s
}

// Name names a table.
type Name struct {
	Namespace []string `json:"namespace"`
	Table     string   `json:"name"`
}

// ParseName reads a name such as "db.events" or "sales.eu.orders".
func ParseName(text string) (Name, error) {
	parts := strings.Split(text, ".")
	if len(parts) < 2 || slices.Contains(parts, "") || strings.ContainsAny(text, "/\x1f") {
		return Name{}, errors.New(`wants a namespace and a name, such as "db.events"`)
	}
	return Name{parts[:len(parts)-1], parts[len(parts)-1]}, nil
}

// String returns what [ParseName] reads.
func (n Name) String() string { return strings.Join(n.Namespace, ".") + "." + n.Table }
