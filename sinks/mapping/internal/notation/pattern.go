package notation

import (
	"errors"
	"io"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"

	"forebay/sinks/mapping/internal/budget"
)

// ErrPatternNotLiteral is the error for a pattern that is computed for each record.
var ErrPatternNotLiteral = errors.New("replaceRegex requires its pattern to be a string literal, so that the pattern is compiled only once")

// Pattern is a regular expression whose search can resume in the middle of a text.
type Pattern struct {
	first *regexp.Regexp
	// next matches any one character, followed by first as group 1. That character provides the
	// context for ^ and \b when a search resumes.
	next *regexp.Regexp
}

// NewPattern compiles a regular expression.
func NewPattern(source string) (*Pattern, error) {
	first, err := regexp.Compile(source)
	if err != nil {
		return nil, err
	}
	// The source itself may end in an open \Q, which would swallow the closing parenthesis.
	parsed, err := syntax.Parse(source, syntax.Perl)
	if err != nil {
		return nil, err
	}
	next, err := regexp.Compile("(?s:.)(" + parsed.String() + ")")
	return &Pattern{first: first, next: next}, err
}

var groupReference = regexp.MustCompile(`\$(?:\$|\{(\w+)\}|(\w+))`)

// UnknownGroup returns a group that a replacement refers to but the pattern does not define, or
// "". Go would silently expand such a reference to nothing.
func (p *Pattern) UnknownGroup(replacement string) string {
	for _, reference := range groupReference.FindAllStringSubmatch(replacement, -1) {
		name := reference[1] + reference[2]
		number, err := strconv.Atoi(name)
		isNumbered := err == nil && number <= p.first.NumSubexp() && name == strconv.Itoa(number)
		if name != "" && !isNumbered && p.first.SubexpIndex(name) < 0 {
			return name
		}
	}
	return ""
}

// ReplaceAll returns the same result as [regexp.Regexp.ReplaceAllString], and charges the account
// for it. That method cannot be metered, because its search for each match may read all the
// remaining text, and the size of its result is unknown until the result is allocated.
func (p *Pattern) ReplaceAll(text, replacement string, account *budget.Account) (string, error) {
	references := strings.Count(replacement, "$")
	var result []byte
	copied := 0
	for from := 0; from <= len(text); {
		match, err := p.find(text, from, account)
		if err != nil {
			return "", err
		}
		if match == nil {
			break
		}
		start, end := match[0], match[1]
		// An empty match directly after another match is not replaced.
		if end > copied || start == 0 {
			if err := account.PayBytes(start - copied + len(replacement) + references*(end-start)); err != nil {
				return "", err
			}
			result = append(result, text[copied:start]...)
			result = p.first.ExpandString(result, replacement, text, match)
			copied = end
		}
		_, width := utf8.DecodeRuneInString(text[from:])
		from = max(end, from+max(width, 1))
	}
	if err := account.PayBytes(len(text) - copied); err != nil {
		return "", err
	}
	return string(result) + text[copied:], nil
}

// find returns the positions of the first match that starts at or after from, and those of its
// groups. It returns nil if there is no match.
func (p *Pattern) find(text string, from int, account *budget.Account) ([]int, error) {
	_, context := utf8.DecodeLastRuneInString(text[:from])
	reader := &meteredReader{account: account, text: text[from-context:]}
	if from == 0 {
		match := p.first.FindReaderSubmatchIndex(reader)
		return match, reader.err
	}
	match := p.next.FindReaderSubmatchIndex(reader)
	if match == nil {
		return nil, reader.err
	}
	for i := range match {
		if match[i] >= 0 {
			match[i] += from - context
		}
	}
	return match[2:], reader.err
}

// meteredReader charges one unit of work for each byte that a search reads.
type meteredReader struct {
	account *budget.Account
	text    string
	// err is set once the budget is exhausted.
	err error
}

// ReadRune implements [io.RuneReader].
func (m *meteredReader) ReadRune() (rune, int, error) {
	if m.text == "" {
		return 0, 0, io.EOF
	}
	c, size := utf8.DecodeRuneInString(m.text)
	m.text = m.text[size:]
	m.err = m.account.PayWork(size)
	return c, size, m.err
}
