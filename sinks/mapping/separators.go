package mapping

import (
	"fmt"
	"strconv"
	"strings"

	"forebay/internal/base/numerals"
	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/reason"
)

// parseNumber implements parseNumber(text, decimal[, thousands]). An empty cell gives nil.
func (lib numberLibrary) parseNumber(a ...any) (any, error) {
	r := lib.run
	var format numerals.Format
	format.Decimal, _ = a[1].(string)
	if len(a) == 3 {
		format.Thousands, _ = a[2].(string)
	}
	if err := notation.CheckNumberFormat(format); err != nil || a[0] == nil {
		return nil, err
	}
	text, err := r.asText("parseNumber", a[0])
	text = strings.TrimSpace(text)
	if err != nil || text == "" {
		return nil, err
	}
	if err := r.account.PayBytes(len(text)); err != nil {
		return nil, err
	}
	digits, ok := format.Append(nil, []byte(text))
	if !ok {
		return nil, fmt.Errorf("parseNumber(%s, …): not a valid number with these separators", reason.Quote(text))
	}
	if n, err := strconv.Atoi(string(digits)); err == nil {
		return n, nil
	}
	return r.number(notation.AsJSONNumber(string(digits))), nil
}

// noteNumberText must be called with text that is about to be parsed as a number with a decimal
// point.
func (r *evaluation) noteNumberText(text string) {
	if r.regional && numerals.ShapeOf(typed.OfText(text).Bytes) == numerals.Ambiguous {
		r.ambiguous = true
	}
}

// noticeAmbiguousNumber warns if the expression of a column has converted a cell such as 1.500, or
// passes one on to a column that may hold numbers.
func (p *Program) noticeAmbiguousNumber(column int, result any) {
	name := p.names[column]
	if text, isText := result.(string); isText && p.run.regional && p.declared[name].kind != colkind.String.Name() {
		p.run.noteNumberText(strings.TrimSpace(text))
	}
	if !p.run.ambiguous {
		return
	}
	p.run.warn(notice.AmbiguousNumbers, notice.Subject{Column: name}, func() (message, next string) {
		return fmt.Sprintf("column %q receives ambiguous numbers such as 1.500 from delimited text. "+
				"When that value is converted to a number, it is read as one and a half", name),
			`Use parseNumber(cell, ",", ".") if the period is a thousands separator, or parseNumber(cell, ".") if it is a decimal point. ` +
				`If the column stores text, set type = "string"`
	})
}
