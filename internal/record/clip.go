package record

import "strings"

// Clip returns a text of at most limit bytes as it is. Of a longer text it returns the first limit
// bytes, without those that are not valid UTF-8. Unlike [Shorten], it ignores the marks of quotes.
//
// The state machine stores its results, so they must be the same in every version.
func Clip(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "")
}
