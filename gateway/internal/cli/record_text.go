package cli

import (
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// recordForm holds the flags that choose between decoded and raw records.
type recordForm struct{ decode, raw bool }

func (f *recordForm) register(c *cobra.Command) {
	c.Flags().BoolVar(&f.decode, "decode", false, "decode keys and values that have a schema, even in a pipe or with -o json")
	c.Flags().BoolVar(&f.raw, "raw", false, "do not decode keys and values, even on a terminal")
}

func (f *recordForm) check() error {
	if f.decode && f.raw {
		return usageError{errors.New("--decode and --raw cannot be used together")}
	}
	return nil
}

// decodes reports whether to request decoded records.
func (f *recordForm) decodes(byDefault bool) bool { return f.decode || (byDefault && !f.raw) }

// verify fails if the node has ignored --decode.
func (f *recordForm) verify(rec *api.Record) error {
	if f.decode && rec.Decoded == nil {
		return errors.New("cannot decode records, because the node is older than version 0.7: upgrade it, or omit --decode")
	}
	return nil
}

// contentsText writes a record's key, headers and value on one line.
func contentsText(rec api.SeenRecord) string {
	var decoded api.Decoded
	if rec.Decoded != nil {
		decoded = *rec.Decoded
	}
	var text []byte
	if rec.Key != nil {
		text = fmt.Appendf(text, "key=%s  ", decodedText(decoded.Key, readableText(rec.Key)))
	}
	for _, h := range rec.Headers {
		text = fmt.Appendf(text, "[%s=%s]  ", readableText(h[0]), readableText(h[1]))
	}
	text = append(text, decodedText(decoded.Value, readableText(rec.Value))...)
	// A decoded value may be complete although its raw form is not, and has its own mark.
	if rec.Clipped && (decoded.Value == nil || decoded.Value.Error != "") {
		text = fmt.Appendf(text, " … (%s in total)", display.Bytes(rec.Bytes))
	}
	return string(text)
}

// decodedText returns the decoded form of a key or value if there is one, and otherwise raw.
func decodedText(part *api.DecodedPart, raw string) string {
	switch {
	case part == nil:
		return raw
	case part.Error != "":
		return raw + " (not decoded: " + terminal.Plain(part.Error) + ")"
	case part.Clipped:
		return terminal.Plain(part.Text) + "…"
	}
	return terminal.Plain(part.Text)
}

// readableText leaves plain text as it is, and quotes all else as Go does.
func readableText(data []byte) string {
	text := string(data)
	switch {
	case data == nil:
		return "nil"
	case text == "" || text == "nil" || !utf8.Valid(data) || terminal.Plain(text) != text:
		return strconv.Quote(text)
	}
	return text
}
