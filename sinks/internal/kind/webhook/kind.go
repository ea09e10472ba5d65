// Package webhook implements the sink kind http, which sends records to any URL with at-least-once
// delivery. It builds the requests and interprets the responses, while package bulk performs the
// delivery.
package webhook

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/httplogin"
	"forebay/sinks/internal/rest"
	"forebay/sinks/lines"
)

// Kind describes the http sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name: "http", Aliases: []string{"webhook", "https", "http_client", "rest"},
		Guarantee: sinks.AtLeastOnce, TakesRuns: true, WritesFirst: true, OmitsEmptyBatches: true,
		Defaults: func() sinks.Settings { return defaults() }, Example: example,
	}
}

const example = `[sinks.hook]
topics = ["events"]  # without this key, the sink receives every topic

[sinks.hook.http]
url    = "https://api.example.com/events"
format = "jsonl"  # jsonl, array, or single for one request per record
# token = "${env:API_TOKEN}"
`

// format says how records share a request.
type format string

const (
	jsonl  format = "jsonl"
	array  format = "array"
	single format = "single"
)

// content says what is sent of a record.
type content string

const (
	document    content = "json"
	wholeRecord content = "record"
	raw         content = "raw"
)

// Settings is the table [sinks.NAME.http].
type Settings struct {
	// URL is a secret, because that of a webhook often is its login. It may have placeholders.
	URL     setting.Secret `toml:"url" since:"0.4"`
	Method  string         `toml:"method" since:"0.4"`
	Format  format         `toml:"format" since:"0.4"`
	Content content        `toml:"content" since:"0.4"`
	// Encoding is that of a whole record's key, value and headers.
	Encoding lines.Encoding `toml:"encoding" since:"0.4"`
	// RefuseOn lists the statuses that always blame a record.
	RefuseOn []int `toml:"refuseOn,omitempty" since:"0.4"`
	// Envelope is JSON around {records}. It is a secret, because some servers want their key there.
	Envelope setting.Secret `toml:"envelope,omitempty" since:"0.5"`
	// DeleteURL gets a DELETE for each delete of a change event, and with DeleteOnNil for a nil value.
	DeleteURL   setting.Secret `toml:"deleteURL,omitempty" since:"0.5"`
	DeleteOnNil bool           `toml:"deleteOnNil,omitempty" since:"0.5"`
	// AcceptUndecoded ends the warning about change events without schemas.
	AcceptUndecoded bool `toml:"acceptUndecoded,omitempty" since:"0.5"`
	bulk.Options
}

func defaults() *Settings {
	return &Settings{Method: http.MethodPost, Format: jsonl, Content: document, Encoding: lines.UTF8, Options: bulk.Defaults(1<<20, 10_000)}
}

// splitURL cuts a URL before its path or query.
func splitURL(url setting.Secret) (server, path string) {
	scheme, host, _ := strings.Cut(string(url), "://")
	if at := strings.IndexAny(host, "/?#"); at >= 0 {
		host, path = host[:at], host[at:]
	}
	return strings.ToLower(scheme + "://" + host), path
}

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	rest.Forbid(setup, report)
	setting.Required(report, "url", s.URL, sampleURL)
	validateURL(report, "url", s.URL)
	setting.OneOf(report, "method", strings.ToUpper(s.Method), http.MethodPost, http.MethodPut, http.MethodPatch)
	setting.OneOf(report, "format", s.Format, jsonl, array, single)
	setting.OneOf(report, "content", s.Content, document, wholeRecord, raw)
	setting.OneOf(report, "encoding", s.Encoding, lines.Base64, lines.UTF8, lines.JSON)
	if s.Content == raw && s.Format == array {
		report("content", `raw values cannot be sent as a JSON array; set format to "jsonl" or "single"`)
	}
	if s.Content != wholeRecord && s.Encoding != lines.UTF8 {
		report("encoding", `applies only with content = "record"; remove it`)
	}
	never := []int{http.StatusUnauthorized, http.StatusProxyAuthRequired, http.StatusRequestTimeout, http.StatusTooManyRequests}
	for _, code := range s.RefuseOn {
		if code/100 != 4 || slices.Contains(never, code) {
			report("refuseOn", "HTTP status %d does not indicate an invalid record: expected a status from 400 to 499, other than %v", code, never)
		}
	}
	s.validateEnvelope(report)
	s.validateDeletes(report)
	server, _ := splitURL(s.URL)
	s.ValidateOptions(report, server)
}

const sampleURL = `"https://api.example.com/events"`

func validateURL(report setting.Report, key string, url setting.Secret) {
	server, path := splitURL(url)
	t, _ := bulk.Split(string(url))
	switch { // Check reports the braces
	case strings.ContainsAny(server, "{}"):
		report(key, "may contain placeholders only after the host, so that a record cannot choose the server that receives the credentials")
	case strings.ContainsAny(path, "# "):
		report(key, "must not contain a space or #; encode them as %%20 and %%23")
	default:
		httplogin.ValidateURL(report, key, t.With("x"), sampleURL)
	}
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "url", Shared: true} }

func (s *Settings) destination() string { return withoutSecrets(s.URL) }

// withoutSecrets returns a URL with a digest in place of its path.
func withoutSecrets(address sinks.Secret) string {
	server, path := splitURL(address)
	if !strings.HasPrefix(server, "http") || strings.Contains(server, "@") {
		return "" // Validate reports that
	}
	return fmt.Sprintf("%s/#%.6x", server, sha256.Sum256([]byte(path)))
}

// NamedColumns implements [sinks.ColumnSettings].
func (s *Settings) NamedColumns() []string {
	return append(bulk.NamedColumns(string(s.URL)), bulk.NamedColumns(string(s.DeleteURL))...)
}

// WithColumnsOf implements [sinks.ColumnSettings].
func (s *Settings) WithColumnsOf(sinks.Settings) sinks.Settings { return s }

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (string, error) {
	_, err := s.New(env)
	return s.destination(), err
}
