package httpin

import (
	"bytes"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"forebay/internal/base/setting"
	"forebay/internal/record"
)

// structuredEvent begins the content types of CloudEvents whose attributes are in the body.
const structuredEvent = "application/cloudevents"

// keptHeaders returns the headers of a request's records, sorted by name. A CloudEvent gets those
// of the Kafka binding, so that an SDK can read it behind a Kafka sink.
func keptHeaders(r *http.Request, settings *Settings, q *envelope) []record.Header {
	var kept []record.Header
	keep := func(name, value string) {
		if !settings.isToken(value) {
			kept = append(kept, record.Header{Key: []byte(name), Value: []byte(value)})
		}
	}
	eventType := ""
	if q.event {
		eventType = q.contentType
		for name, values := range r.Header {
			if attribute, is := strings.CutPrefix(strings.ToLower(name), "ce-"); is && !settings.provesSender(name) {
				for _, value := range values {
					keep("ce_"+attribute, attributeValue(value))
				}
			}
		}
	} else if settings.Declared {
		eventType = q.structuredType()
	}
	if eventType != "" {
		keep("content-type", eventType)
	}
	for _, name := range settings.KeepHeaders {
		switch name = strings.ToLower(name); {
		case settings.provesSender(name), setting.IsCredentialHeader(name):
		case name == "host": // the server takes it out of the headers
			keep(name, r.Host)
		case name != "content-type" || eventType == "":
			for _, value := range r.Header.Values(name) {
				keep(name, value)
			}
		}
	}
	slices.SortStableFunc(kept, func(a, b record.Header) int { return bytes.Compare(a.Key, b.Key) })
	return kept
}

// shedAttributes drops the attributes of a CloudEvent that fits only without them, and reports
// whether it did. Forebay 0.3 took such a post, so a receiver with the settings of 0.3 must too.
func (h *Handler) shedAttributes(p *Post, settings *Settings) bool {
	bare := *p
	bare.Headers = nil
	if settings.Declared || len(settings.KeepHeaders) > 0 || !bare.plain() || int64(bare.size()) > settings.MaxBodyBytes {
		return false
	}
	p.Headers = nil
	if h.Logger != nil && h.notices.on("attributes").messages.Allow() {
		h.Logger.Warn("storing a CloudEvent without its attributes, because they would make its records exceed maxBodyBytes; raise maxBodyBytes to keep them",
			"receiver", h.Receiver, "topic", p.Topic)
	}
	return true
}

// provesSender reports whether this receiver reads a credential from the header.
func (s *Settings) provesSender(name string) bool {
	return strings.EqualFold(name, "Authorization") || (s.Signature != nil && strings.EqualFold(name, s.Signature.Header))
}

// isToken reports whether a header's value is one of the receiver's tokens.
func (s *Settings) isToken(value string) bool {
	if scheme, token, _ := strings.Cut(value, " "); strings.EqualFold(scheme, "Bearer") {
		value = token
	}
	return slices.Contains(s.Tokens, value)
}

// structuredType returns the content type of each record, if those are structured CloudEvents.
func (d *declaration) structuredType() string {
	switch {
	case d.named != "" || !strings.HasPrefix(d.media, structuredEvent):
		return ""
	case d.media == structuredEvent+"-batch+json":
		return structuredEvent + "+json"
	}
	return d.media
}

// attributeValue undoes the quotes and the percent-encoding of the HTTP binding. Some SDKs encode
// nothing, so what cannot be decoded stays as it is, like "100%".
func attributeValue(value string) string {
	value = withoutQuotes(value)
	if decoded, err := url.PathUnescape(value); err == nil && utf8.ValidString(decoded) {
		return decoded
	}
	return value
}

// withoutQuotes returns the text of a value that is one quoted string (RFC 9110), or the value.
func withoutQuotes(value string) string {
	last := len(value) - 1
	if last < 1 || value[0] != '"' || value[last] != '"' {
		return value
	}
	var text []byte
	for i := 1; i < last; i++ {
		if value[i] == '"' || (value[i] == '\\' && i+1 == last) {
			return value
		}
		if value[i] == '\\' {
			i++
		}
		text = append(text, value[i])
	}
	return string(text)
}
