package mapping

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"
)

// sha256 implements sha256(text).
func (r *evaluation) sha256(a ...any) (any, error) {
	if a[0] == nil {
		return r.gotNil("sha256", "text")
	}
	s, err := r.asText("sha256", a[0])
	if err == nil {
		err = r.payBytes(hex.EncodedLen(sha256.Size))
	}
	if err != nil {
		return nil, err
	}
	hash := sha256.New()
	var block [512]byte // a long text is not copied as a whole
	for s != "" {
		n := copy(block[:], s)
		hash.Write(block[:n])
		s = s[n:]
	}
	return hex.EncodeToString(hash.Sum(block[:0])), nil
}

var errPatternNotLiteral = errors.New("replaceRegex requires its pattern to be a string literal, so that the pattern is compiled only once")

// compilePattern replaces the pattern among the arguments of replaceRegex with its compiled form.
func (g *guard) compilePattern(args []ast.Node) {
	source, ok := args[1].(*ast.StringNode)
	if !ok {
		g.refuse(args[1], "%v", errPatternNotLiteral)
		return
	}
	compiled, err := newPattern(source.Value)
	if err != nil {
		g.refuse(source, "%v", err)
		return
	}
	if replacement, ok := args[2].(*ast.StringNode); ok {
		if name := compiled.unknownGroup(replacement.Value); name != "" {
			g.refuse(replacement, "the replacement refers to the group %q, which does not exist in the pattern: write ${1}x for a group followed by text, and $$ for a dollar sign", name)
		}
	}
	ast.Patch(&args[1], &ast.ConstantNode{Value: compiled})
}

// replaceRegex implements replaceRegex(text, pattern, replacement), with the result of
// [regexp.Regexp.ReplaceAllString]. That method cannot be metered: its search for each match may
// read the whole remaining text, and the size of its result is unknown until it is allocated.
func (r *evaluation) replaceRegex(a ...any) (any, error) {
	if a[0] == nil {
		return r.gotNil("replaceRegex", "text")
	}
	text, err := r.asText("replaceRegex", a[0])
	if err != nil {
		return nil, err
	}
	p, ok := a[1].(*pattern)
	if !ok {
		return nil, errPatternNotLiteral
	}
	replacement := a[2].(string)
	references := strings.Count(replacement, "$")
	var result []byte
	copied := 0
	for from := 0; from <= len(text); {
		match, err := p.find(r, text, from)
		if err != nil {
			return nil, err
		}
		if match == nil {
			break
		}
		start, end := match[0], match[1]
		// An empty match directly behind another match is not replaced.
		if end > copied || start == 0 {
			if err := r.payBytes(start - copied + len(replacement) + references*(end-start)); err != nil {
				return nil, err
			}
			result = append(result, text[copied:start]...)
			result = p.first.ExpandString(result, replacement, text, match)
			copied = end
		}
		_, width := utf8.DecodeRuneInString(text[from:])
		from = max(end, from+max(width, 1))
	}
	if err := r.payBytes(len(text) - copied); err != nil {
		return nil, err
	}
	return string(result) + text[copied:], nil
}

// pattern is a regular expression whose search can resume in the middle of a text.
type pattern struct {
	first *regexp.Regexp
	// next matches one character and then first, as group 1. That character is the context for ^
	// and \b.
	next *regexp.Regexp
}

func newPattern(source string) (*pattern, error) {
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
	return &pattern{first: first, next: next}, err
}

var groupReference = regexp.MustCompile(`\$(?:\$|\{(\w+)\}|(\w+))`)

// unknownGroup returns a group that a replacement refers to and the pattern lacks, or "". Go would
// silently expand it to nothing.
func (p *pattern) unknownGroup(replacement string) string {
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

// find returns the positions of the first match at or after from and of its groups, or nil.
func (p *pattern) find(r *evaluation, text string, from int) ([]int, error) {
	_, context := utf8.DecodeLastRuneInString(text[:from])
	reader := &meteredReader{run: r, text: text[from-context:]}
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

// meteredReader pays one unit of work for each byte that a search reads.
type meteredReader struct {
	run  *evaluation
	text string
	// err is set once the budget is spent.
	err error
}

// ReadRune implements [io.RuneReader].
func (m *meteredReader) ReadRune() (rune, int, error) {
	if m.text == "" {
		return 0, 0, io.EOF
	}
	c, size := utf8.DecodeRuneInString(m.text)
	m.text = m.text[size:]
	m.err = m.run.payWork(size)
	return c, size, m.err
}
