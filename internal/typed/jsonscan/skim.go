package jsonscan

import "strings"

// skimDepth bounds the nesting that skim follows. It keeps a bit for each level in one word.
const skimDepth = 63

// IsCompact returns true only for a valid list or object without white space between its tokens.
// It may return false for an unusual one, and does not check for UTF-8.
func IsCompact(doc []byte) bool {
	return (is(doc, 0, '{') || is(doc, 0, '[')) && skim(doc, 0, false) == len(doc)
}

// skim checks the list or object at a position without reading it, and returns its end. With spaced it
// takes one space after each colon and comma. For anything wrong or unusual it returns -1, and
// leaves the verdict to the Scanner.
func skim(doc []byte, at int, spaced bool) int {
	// Below its highest bit, open has a 1 for each open object and a 0 for each open list.
	for open := uint64(1); ; {
		if open > 1 && open&1 == 1 {
			if !is(doc, at, '"') {
				return -1
			}
			if at = plainEnd(doc, at+1); !is(doc, at, '"') {
				at = closingQuote(doc, at)
			}
			if at < 0 || !is(doc, at+1, ':') {
				return -1
			}
			at = afterSeparator(doc, at+1, spaced)
		}
		if uint(at) >= uint(len(doc)) {
			return -1
		}
		switch c := doc[at]; {
		case c == '"':
			if at = plainEnd(doc, at+1); !is(doc, at, '"') {
				at = closingQuote(doc, at)
			}
			if at < 0 {
				return -1
			}
			at++
		case c != '{' && c != '[':
			at = skimLiteral(doc, at)
		case is(doc, at+1, c+'}'-'{'):
			at += 2
		case open>>skimDepth != 0:
			return -1
		default:
			open <<= 1
			if c == '{' {
				open |= 1
			}
			at++
			continue
		}
		for ; open > 1 && !is(doc, at, ','); open >>= 1 {
			if !is(doc, at, "]}"[open&1]) {
				return -1
			}
			at++
		}
		if open == 1 {
			return at
		}
		at = afterSeparator(doc, at, spaced)
	}
}

func afterSeparator(doc []byte, at int, spaced bool) int {
	if spaced && is(doc, at+1, ' ') {
		return at + 2
	}
	return at + 1
}

// closingQuote finds the end of a string. It returns -1 at an escape by number.
func closingQuote(doc []byte, at int) int {
	for at < len(doc) {
		switch c := doc[at]; {
		case c == '"':
			return at
		case c >= ' ' && c != '\\':
			at++
		case c == '\\' && at+1 < len(doc) && strings.IndexByte(`"\/bfnrt`, doc[at+1]) >= 0:
			at = plainEnd(doc, at+2)
		default:
			return -1
		}
	}
	return -1
}

// skimLiteral returns the end of true, false, null or a number before its exponent, or -1.
func skimLiteral(doc []byte, at int) int {
	switch rest := doc[at:]; {
	case len(rest) >= 4 && (string(rest[:4]) == "true" || string(rest[:4]) == "null"):
		return at + 4
	case len(rest) >= 5 && string(rest[:5]) == "false":
		return at + 5
	case rest[0] == '-':
		at++
	}
	end := digitsEnd(doc, at)
	if end == at || (end > at+1 && doc[at] == '0') {
		return -1
	}
	if !is(doc, end, '.') {
		return end
	}
	if fraction := digitsEnd(doc, end+1); fraction > end+1 {
		return fraction
	}
	return -1
}
