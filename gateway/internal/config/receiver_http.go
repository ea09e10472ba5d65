package config

import (
	"net"
	"slices"
	"strings"
	"time"

	"forebay/internal/base/setting"
)

// HTTPReceiver is the table [receivers.NAME.http].
type HTTPReceiver struct {
	// Listen is the address of the receiver's own listener.
	Listen string `toml:"listen"`
	// Topics lists the topics that may be posted to. See [Source.PostedTopics].
	Topics []string `toml:"topics"`
	// Tokens lists the clients' tokens. Without any, and without Signature, everybody may post.
	Tokens []Secret `toml:"tokens"`
	// Signature lets webhooks in by an HMAC of their body.
	Signature *Signature `toml:"signature" since:"0.4"`
	// TLS serves the listener with a certificate.
	TLS *ServerTLS `toml:"tls"`
	// MaxBodyBytes bounds a body, before and after decompression.
	MaxBodyBytes Size `toml:"maxBodyBytes"`
	// BodyTimeout bounds the arrival of a body.
	BodyTimeout Duration `toml:"bodyTimeout"`
	// Bodies says how much of a Content-Type counts: "simple" or "declared".
	Bodies string `toml:"bodies" since:"0.4"`
	// Format cuts the bodies whose Content-Type does not say how.
	Format string `toml:"format" since:"0.4"`
	// CSV says how the rows of CSV and TSV are stored.
	CSV PostedCSV `toml:"csv" since:"0.5"`
	// KeepHeaders names the headers of a request that its records get.
	KeepHeaders []string `toml:"keepHeaders" since:"0.4"`
	// MaxConnections bounds the connections to this node's listener.
	MaxConnections int `toml:"maxConnections"`
	// KeyWindow is how long an idempotency key counts, at least.
	KeyWindow Duration `toml:"keyWindow"`
	// MaxKeys bounds the keys within their window, in the whole gateway.
	MaxKeys int `toml:"maxKeys"`
	// Order is OrderNone or OrderByKey.
	Order string `toml:"order" since:"0.4"`
}

func defaultHTTPReceiver() HTTPReceiver {
	return HTTPReceiver{
		Bodies:       BodiesSimple,
		CSV:          PostedCSV{Rows: RowsText},
		MaxBodyBytes: 8 << 20, BodyTimeout: Duration(30 * time.Second), MaxConnections: 2048,
		KeyWindow: Duration(5 * time.Minute), MaxKeys: 500_000,
		Order: OrderNone,
	}
}

// PostedTopics lists the topics of an HTTP receiver. By default it has one, named like itself.
func (s Source) PostedTopics() []string {
	if len(s.HTTP.Topics) == 0 {
		return []string{s.Name}
	}
	return s.HTTP.Topics
}

// maxPostedTopic leaves room for the receiver's name within record.MaxTopic. Otherwise a posted
// topic follows Kafka's rule, so that every sink can use the name.
const maxPostedTopic = 200

// validate reports keys relative to the table.
func (h *HTTPReceiver) validate(report Report) {
	_, port, err := net.SplitHostPort(h.Listen)
	if h.Listen == "" {
		report("listen", `%v, such as "127.0.0.1:8080"`, setting.ErrRequired)
	} else if err != nil || !isPort(port) {
		report("listen", `must be an address with a port, such as "127.0.0.1:8080"`)
	}
	for i, topic := range h.Topics {
		if !isTopicName(topic) || len(topic) > maxPostedTopic {
			report("topics", "invalid topic name %q: use only letters, digits, '.', '-' and '_', and at most 200 characters", topic)
		} else if slices.Contains(h.Topics[:i], topic) {
			report("topics", "%q is listed twice", topic)
		}
	}
	for i, token := range h.Tokens {
		if text := string(token); text == "" || strings.ContainsAny(text, " \t\r\n") {
			report("tokens", "token %d is empty or contains whitespace, so no client could send it", i+1)
		}
	}
	if h.Signature != nil {
		h.Signature.validate(report.Under("signature"))
	}
	if h.TLS != nil {
		setting.Required(report, "tls.cert", h.TLS.Cert, `"receiver.crt"`)
		setting.Required(report, "tls.key", h.TLS.Key, `"receiver.key"`)
	}
	setting.Within(report, "maxBodyBytes", h.MaxBodyBytes, 1<<10, 64<<20, "1KiB", "64MiB")
	setting.Within(report, "bodyTimeout", h.BodyTimeout, Duration(100*time.Millisecond), Duration(time.Hour), "100ms", "1h")
	h.validateBodies(report)
	setting.Within(report, "maxConnections", h.MaxConnections, 1, 100_000, "1", "100000")
	setting.Within(report, "keyWindow", h.KeyWindow, Duration(time.Second), Duration(7*24*time.Hour), "1s", "168h")
	setting.Within(report, "maxKeys", h.MaxKeys, 1, 10_000_000, "1", "10000000")
	setting.OneOf(report, "order", h.Order, OrderNone, OrderByKey)
}

// validateListeners reports HTTP receivers whose address is that of another listener.
func (c *Config) validateListeners(report Report) {
	taken := map[string]string{c.Node.HTTP: "node.http"}
	if c.Cluster != nil {
		taken[c.Cluster.Listen] = "cluster.listen"
	}
	for _, s := range c.HTTPSources() {
		key, address := s.Key("http.listen"), s.HTTP.Listen
		if other, twice := taken[address]; twice && address != "" && !strings.HasSuffix(address, ":0") {
			report(key, "address %s is already used by %s: each receiver needs its own listen address", address, other)
		}
		taken[address] = key
	}
}

// ListenerWarnings lists the HTTP receivers that other machines reach without a token or TLS.
func (f *File) ListenerWarnings() []Problem {
	s := &source{file: f.source.file, lines: f.source.lines}
	for _, from := range f.HTTPSources() {
		host, _, err := net.SplitHostPort(from.HTTP.Listen)
		switch {
		case err != nil || isLoopback(host):
		case len(from.HTTP.Tokens) == 0 && from.HTTP.Signature != nil:
			if from.HTTP.TLS == nil {
				s.add(from.Key("http.signature"), "anyone who intercepts a signed request can resend it, because the receiver listens on a non-loopback address without TLS: add %s", from.Key("http.tls"))
			}
		case len(from.HTTP.Tokens) == 0:
			s.add(from.Key("http.listen"), "anyone who can reach this address can send records, because it is not a loopback address and the receiver requires no token: "+
				"add %s, or %s for webhooks", from.Key("http.tokens"), from.Key("http.signature"))
		case from.HTTP.TLS == nil:
			s.add(from.Key("http.tokens"), "the tokens would be sent in clear text, because the receiver listens on a non-loopback address without TLS: add %s", from.Key("http.tls"))
		}
	}
	return s.problems
}
