package record

import (
	"strings"
	"unicode/utf8"
)

// Errors and reasons of refusals often quote a record. Only holders of the token may read a
// record's content. So a quote stays between these two marks in errors, in log entries and between
// nodes. Code that shows the text calls Redact or Reveal.
const (
	privateOpen  = "‹"
	privateClose = "›"
)

// Redacted replaces each quote that Redact removes.
const Redacted = privateOpen + "…" + privateClose

var marksInQuotes = strings.NewReplacer(privateOpen, `\u2039`, privateClose, `\u203a`)

// Private marks text that holds, or may hold, a part of a record's key, value or headers.
// Marks in the text itself are escaped, so a record cannot end its own quote.
func Private(text string) string {
	return privateOpen + marksInQuotes.Replace(strings.ToValidUTF8(text, "\uFFFD")) + privateClose
}

// Redact removes the quotes that Private marked. A quote without a closing mark is removed up to
// the end of the text.
func Redact(text string) string {
	var out strings.Builder
	for {
		before, quote, found := strings.Cut(text, privateOpen)
		if !found {
			return out.String() + text
		}
		out.WriteString(before + Redacted)
		_, text, _ = strings.Cut(quote, privateClose)
	}
}

// IsRedacted reports whether Redact has removed a quote from text.
func IsRedacted(text string) bool { return strings.Contains(text, Redacted) }

var withoutMarks = strings.NewReplacer(Redacted, Redacted, privateOpen, "", privateClose, "")

// Reveal removes the marks and keeps the quotes. It is for readers who may see records.
func Reveal(text string) string { return withoutMarks.Replace(text) }

// Quotes reports whether text holds a mark, so that Redact or Reveal may change it.
func Quotes(text string) bool { return strings.Contains(text, privateOpen) }

// shortQuote is how many bytes Shorten leaves of each quote in a text that is too long.
const shortQuote = 48

// Shorten returns valid UTF-8 of at most limit bytes; limit must be 6 or more. It shortens the
// quotes first, because most readers see only the words around them. A shortened quote keeps both
// marks.
func Shorten(text string, limit int) string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	if len(text) <= limit {
		return text
	}
	var out strings.Builder
	for {
		before, rest, found := strings.Cut(text, privateOpen)
		out.WriteString(before)
		if !found {
			break
		}
		var quote string
		quote, text, _ = strings.Cut(rest, privateClose)
		out.WriteString(privateOpen + cutOff(quote, shortQuote) + privateClose)
	}
	text = cutOff(out.String(), limit)
	if endsInQuote(text) {
		text = cutOff(out.String(), limit-len(privateClose))
	}
	if endsInQuote(text) {
		text += privateClose
	}
	return text
}

func endsInQuote(text string) bool {
	return strings.LastIndex(text, privateOpen) > strings.LastIndex(text, privateClose)
}

// cutOff truncates valid UTF-8 to limit bytes. Truncated text ends with "…".
func cutOff(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	end := limit - len("…")
	for !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "…"
}
