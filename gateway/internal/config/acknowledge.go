package config

import (
	"forebay/internal/base/spelling"
	"forebay/internal/notice"
)

// Acknowledged returns the codes in the key "acknowledge".
func (s Sink) Acknowledged() (codes []notice.Code) {
	for _, code := range s.Acknowledge {
		codes = append(codes, notice.Code(code))
	}
	return codes
}

func (s Sink) validateAcknowledge(report Report) {
	var allowed []string
	for _, code := range notice.Codes() {
		if notice.CanBeAcknowledged(code) {
			allowed = append(allowed, string(code))
		}
	}
	for _, code := range s.Acknowledged() {
		switch meant := spelling.Closest(string(code), allowed); {
		case notice.CanBeAcknowledged(code):
		case notice.IsKnown(code):
			report("acknowledge", "%q cannot be acknowledged, because it is not a warning about a sink", code)
		case meant != "":
			report("acknowledge", "unknown code %q; did you mean %q?", code, meant)
		default:
			report("acknowledge", "unknown code %q; `forebay status` shows the code of each warning", code)
		}
	}
}
