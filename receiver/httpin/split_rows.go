package httpin

import (
	"bytes"
	"net/http"
)

// rows gives the rows of CSV or TSV as they are written, without their line ends. It leaves out
// empty lines and a declared header.
func (how reading) rows(body []byte, take taker) *refusal {
	skip := how.header
	var ends lineEnds
	for start := 0; start < len(body); {
		end, refused := how.rowEnd(body, start)
		switch {
		case refused != nil || end == start:
		case skip:
			skip = precedesHeader(body[start:end])
		default:
			refused = take(body[start:end])
		}
		if refused == nil {
			start, refused = ends.pass(body, end)
		}
		if refused != nil {
			return refused
		}
	}
	return nil
}

// lineEnds remembers how the rows of a body end. Where they end in LF, some writers leave a CR
// in a field without quotes. A cut there would give fragments.
type lineEnds struct {
	lf bool
	// cr is the place of a CR that alone parts two rows, or 0.
	cr int
}

// pass returns the start of the row after the one that ends at end.
func (e *lineEnds) pass(body []byte, end int) (int, *refusal) {
	next, lf := end, false
	for ; next < len(body) && (body[next] == '\r' || body[next] == '\n'); next++ {
		lf = lf || body[next] == '\n'
	}
	e.lf = e.lf || lf
	if !lf && next < len(body) {
		e.cr = end
	}
	if e.lf && e.cr > 0 {
		return 0, refuse(http.StatusBadRequest, "line %d of the body contains a CR outside quotes, but other rows end in LF: quote the field, or use the same line ending for all rows", lineAt(body, e.cr))
	}
	return next, nil
}

// precedesHeader recognizes a line of spaces, and the line that tells Excel the separator.
func precedesHeader(row []byte) bool {
	return len(bytes.Trim(row, " ")) == 0 || (len(row) == len("sep=;") && begins(row, "sep="))
}

// separates reports whether a byte may end a field. No parameter declares the separator of CSV.
func (how reading) separates(c byte) bool {
	if how.separator != 0 {
		return c == how.separator
	}
	return c == '\t' || (how.format == formatCSV && (c == ',' || c == ';' || c == '|'))
}

// rowEnd finds the first CR or LF outside quotes. A quote counts only at the start of a field, so
// the one in `5" disk` is text.
func (how reading) rowEnd(body []byte, i int) (int, *refusal) {
	start, stray := i, false
	for fieldStart := true; i < len(body); i++ {
		c := body[i]
		if c == '\n' || c == '\r' {
			break
		}
		if c == '"' && fieldStart {
			var refused *refusal
			if i, refused = how.passQuotes(body, i); refused != nil {
				return 0, refused
			}
			stray = stray || (how.format == formatCSV && (body[i-1] == '\\' || !how.endsField(body[i+1:])))
		}
		fieldStart = how.separates(c) || (fieldStart && c == ' ')
	}
	if stray && how.goesOn(body[start:i], body[i:]) {
		return 0, unclosed(body, start)
	}
	return i, nil
}

// goesOn reports whether a row with a stray quote, as in "5\" disk, seems to end in a later line.
// The next quote then opens no field, and one of the two lines has a quote without a partner.
func (how reading) goesOn(row, rest []byte) bool {
	next := bytes.IndexByte(rest, '"')
	if next < 0 {
		return false
	}
	before, line := bytes.TrimRight(rest[:next], " "), rest[next:] // rest begins with a line end
	if end := bytes.IndexAny(line, "\r\n"); end >= 0 {
		line = line[:end]
	}
	odd := func(b []byte) bool { return bytes.Count(b, []byte{'"'})%2 == 1 }
	return !how.endsField(before[len(before)-1:]) && (odd(row) || odd(line))
}

// endsField reports whether only spaces come before the next field or row.
func (how reading) endsField(rest []byte) bool {
	rest = bytes.TrimLeft(rest, " ")
	return len(rest) == 0 || rest[0] == '\r' || rest[0] == '\n' || how.separates(rest[0])
}

func unclosed(body []byte, at int) *refusal {
	return refuse(http.StatusBadRequest, "a quoted field on line %d of the CSV does not end with a quote: add the closing quote, and double any quotes inside the field", lineAt(body, at))
}

// passQuotes returns the place of the closing quote, or open if that quote is only text.
func (how reading) passQuotes(body []byte, open int) (int, *refusal) {
	end := closingQuote(body, open)
	closed := end < len(body)
	if closed {
		if !bytes.ContainsAny(body[open:end], "\r\n") {
			return end, nil // whatever follows cannot join two rows
		}
		closed = how.endsField(body[end+1:])
	}
	// Spreadsheets quote in TSV as in CSV. For other writers of TSV, a quote means nothing.
	switch tsv := how.format == formatTSV; {
	case tsv && !closed:
		return open, nil
	case tsv && bytes.IndexByte(body[open:end], '\t') >= 0:
		return 0, refuse(http.StatusBadRequest, "ambiguous TSV: starting on line %d, quotes enclose tabs and line breaks, which could be one row or several; "+
			"add ?format=csv if the quotes delimit a field, or ?format=lines if they are literal text", lineAt(body, open))
	case !closed:
		return 0, unclosed(body, open)
	}
	return end, nil
}

// closingQuote finds the next quote that is not doubled. It returns len(body) if there is none.
func closingQuote(body []byte, open int) int {
	for i := open + 1; ; i += 2 {
		n := bytes.IndexByte(body[i:], '"')
		if n < 0 {
			return len(body)
		}
		i += n
		if !begins(body[i:], `""`) {
			return i
		}
	}
}
