package record

import "strings"

// Clip truncates a text to limit bytes, and then drops the bytes that are not valid UTF-8. A text
// that already fits is returned unchanged. Unlike [Shorten], Clip ignores the marks of quotes.
//
// The state machine stores its results, so they must be the same in every version.
func Clip(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "")
}
