package bulk

import (
	"cmp"
	"net/url"
	"strings"
	"time"

	"forebay/internal/base/setting"
	"forebay/sinks/internal/httplogin"
)

// Compression is a value of the header Content-Encoding, or None.
type Compression string

// The compressions.
const (
	None Compression = "none"
	Gzip Compression = "gzip"
	Zstd Compression = "zstd"
)

// Options are the keys that the kinds share.
type Options struct {
	// User and Password are for basic authentication.
	User     string         `toml:"user,omitempty" since:"0.4"`
	Password setting.Secret `toml:"password,omitempty" since:"0.4"`
	httplogin.Keys
	Compression Compression `toml:"compression" since:"0.4"`
	// MaxBytes and MaxRecords bound a request, before compression. A larger record goes alone.
	MaxBytes   setting.Size `toml:"maxBytes" since:"0.4"`
	MaxRecords int          `toml:"maxRecords" since:"0.4"`
	// InFlight bounds a lane's requests at a time. Only 1 keeps the order.
	InFlight       int              `toml:"inFlight" since:"0.4"`
	RequestTimeout setting.Duration `toml:"requestTimeout" since:"0.4"`
}

// Defaults returns the options with a kind's bounds of a request.
func Defaults(maxBytes setting.Size, maxRecords int) Options {
	return Options{Compression: None, MaxBytes: maxBytes, MaxRecords: maxRecords, InFlight: 1, RequestTimeout: setting.Duration(time.Minute)}
}

// ValidateOptions reports each broken rule. server is the value of the key url.
func (o *Options) ValidateOptions(report setting.Report, server string) {
	var basic []string
	if o.User != "" || o.Password != "" {
		basic = []string{"user"}
		setting.Required(report, "user", o.User, `"forebay"`)
	}
	o.ValidateLogin(report, "url", server, basic...)
	if o.OAuth != nil {
		setting.Required(report, "oauth.tokenURL", o.OAuth.TokenURL, `"https://login.example.com/oauth2/token"`)
	}
	for _, own := range ownHeaders() {
		for name := range o.Headers {
			if strings.EqualFold(name, own) {
				report("headers", "%s is set by Forebay and cannot be overridden; remove it", own)
			}
		}
	}
	setting.OneOf(report, "compression", o.Compression, None, Gzip, Zstd)
	setting.Within(report, "maxBytes", o.MaxBytes, 1<<10, 64<<20, "1KiB", "64MiB")
	setting.Within(report, "maxRecords", o.MaxRecords, 1, 1_000_000, "1", "1000000")
	setting.Within(report, "inFlight", o.InFlight, 1, 64, "1", "64")
	setting.Within(report, "requestTimeout", o.RequestTimeout, setting.Duration(time.Second), setting.Duration(time.Hour), "1s", "1h")
}

// ownHeaders lists the headers that neither a setting nor a record may give.
func ownHeaders() []string {
	return []string{"Idempotency-Key", "Content-Encoding", "Content-Length", "Transfer-Encoding", "Connection", "Host"}
}

// Sets tells whether Forebay or a setting decides a header.
func (o *Options) Sets(header string) bool {
	for _, name := range append(ownHeaders(), "Authorization") {
		if strings.EqualFold(name, header) {
			return true
		}
	}
	for name := range o.Headers {
		if strings.EqualFold(name, header) {
			return true
		}
	}
	return false
}

// Cluster holds the keys that name the servers of one database.
type Cluster struct {
	URL string `toml:"url" since:"0.4"`
	// FallbackURLs are further servers, which are tried in turn when one fails.
	FallbackURLs []string `toml:"fallbackURLs,omitempty" since:"0.4"`
}

// ValidateCluster reports each broken rule. The example is TOML.
func (c *Cluster) ValidateCluster(report setting.Report, example string) {
	setting.Required(report, "url", c.URL, example)
	check := func(key, text string) {
		httplogin.ValidateURL(report, key, text, example)
		if strings.ContainsAny(text, "?#") {
			report(key, "must not contain a query (?) or a fragment (#)")
		}
	}
	check("url", c.URL)
	for _, text := range c.FallbackURLs {
		check("fallbackURLs", cmp.Or(text, "none"))
	}
}

// Servers returns the URLs in one spelling. They hold no secret, even if the keys are invalid.
func (c *Cluster) Servers() []string {
	all := append([]string{c.URL}, c.FallbackURLs...)
	for i, text := range all {
		all[i] = ""
		if u, err := url.Parse(text); err == nil {
			all[i] = u.Scheme + "://" + strings.ToLower(u.Host) + strings.TrimRight(u.EscapedPath(), "/")
		}
	}
	return all
}

// RequestsAtOnce is how many connections a lane may have open.
func (o *Options) RequestsAtOnce() int { return o.InFlight }
