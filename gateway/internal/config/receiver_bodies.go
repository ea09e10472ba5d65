package config

import (
	"regexp"
	"slices"
	"strings"

	"forebay/internal/base/setting"
)

// The values of [HTTPReceiver.Bodies].
const (
	BodiesSimple   = "simple"
	BodiesDeclared = "declared"
)

// keptHeaderName is stricter than HTTP, which would take a pattern such as X-* for a name.
var keptHeaderName = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

// validateBodies checks the keys that say how a request becomes records.
func (h *HTTPReceiver) validateBodies(report Report) {
	setting.OneOf(report, "bodies", h.Bodies, BodiesSimple, BodiesDeclared)
	if h.Format != "" {
		setting.OneOf(report, "format", h.Format, "lines", "json", "csv", "tsv", "raw")
	}
	h.CSV.validate(report)
	for i, name := range h.KeepHeaders {
		switch {
		case !keptHeaderName.MatchString(name):
			report("keepHeaders", `item %d is not a valid header name: specify each name in full, such as "X-Request-Id"`, i+1)
		case setting.IsCredentialHeader(name), h.Signature != nil && strings.EqualFold(name, h.Signature.Header):
			report("keepHeaders", "header %q carries credentials, which Forebay never stores: remove it from the list", name)
		case slices.ContainsFunc(h.KeepHeaders[:i], func(other string) bool { return strings.EqualFold(name, other) }):
			report("keepHeaders", "%q is listed twice", name)
		}
	}
}
