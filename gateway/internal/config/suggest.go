package config

import (
	"strings"

	"forebay/internal/base/spelling"
)

// suggestion names the known key that is closest to a mistyped one.
func suggestion(typed string, known []string) string {
	best := spelling.Closest(typed, known)
	if best == "" {
		return "; valid keys here are: " + strings.Join(known, ", ")
	}
	return "; did you mean " + best + "?"
}
