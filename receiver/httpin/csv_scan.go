package httpin

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
)

const (
	// maxColumns bounds the cells of a row. It is the width of a sheet in Excel.
	maxColumns = 16384
	// usualSeparators are those that CSV may have without saying so.
	usualSeparators = ",;\t|"
)

// cell is one field of a row.
type cell struct {
	// text aliases the body. If the cell is quoted, each quote in text is still doubled.
	text   []byte
	quoted bool
	// separator is the one after the cell, or 0 at the end of a row.
	separator byte
}

// trimmed returns the cell without the spaces that stand outside quotes.
func (c cell) trimmed() cell {
	if !c.quoted {
		c.text = bytes.Trim(c.text, " ")
	}
	return c
}

func (c cell) hasText() bool { return len(c.trimmed().text) > 0 }

// name returns the text of a header's cell.
func (c cell) name() string {
	if c.quoted {
		return strings.ReplaceAll(string(c.text), `""`, `"`)
	}
	return string(c.trimmed().text)
}

// csvScanner cuts CSV or TSV into cells. A copy goes on from the same place.
type csvScanner struct {
	how  reading
	body []byte
	// at is the next byte to read, and rowStart the first byte of the latest row.
	at, rowStart int
	ends         lineEnds
}

func (s *csvScanner) more() bool { return s.at < len(s.body) }

// line returns the number of the line in which the latest row begins.
func (s *csvScanner) line() int { return lineAt(s.body, s.rowStart) }

// header returns the first row with text, or nil. It obeys a line such as sep=; before that row.
func (s *csvScanner) header() ([]cell, *refusal) {
	var cells []cell
	for s.more() {
		if separator := statedSeparator(s.body[s.at:]); separator != 0 {
			s.how.separator = separator
			s.at += len("sep=;")
		}
		var refused *refusal
		cells, refused = s.row(cells)
		if refused != nil || slices.ContainsFunc(cells, cell.hasText) {
			return cells, refused
		}
	}
	return nil, nil
}

// statedSeparator returns the separator if text begins with a line such as sep=;, and else 0.
func statedSeparator(text []byte) byte {
	rest, found := bytes.CutPrefix(text, []byte("sep="))
	if !found || len(rest) < 2 || !isLineEnd(rest[1]) || bytes.ContainsAny(rest[:1], "\" \r\n") {
		return 0
	}
	return rest[0]
}

func isLineEnd(c byte) bool { return c == '\r' || c == '\n' }

// row reads the next row, and reuses the memory of cells.
func (s *csvScanner) row(cells []cell) ([]cell, *refusal) {
	s.rowStart = s.at
	cells = cells[:0]
	for len(cells) < maxColumns {
		c, refused := s.cell()
		if refused != nil {
			return nil, refused
		}
		if !s.more() || isLineEnd(s.body[s.at]) {
			s.at, refused = s.ends.pass(s.body, s.at)
			return append(cells, c), refused
		}
		c.separator = s.body[s.at]
		s.at++
		cells = append(cells, c)
	}
	return nil, refuse(http.StatusBadRequest, "line %d has more than %d cells: send fewer columns", s.line(), maxColumns)
}

// cell reads up to the next separator or line end outside quotes.
func (s *csvScanner) cell() (cell, *refusal) {
	start := s.at
	s.skipSpaces()
	if open := s.at; s.more() && s.body[open] == '"' {
		end, refused := s.how.passQuotes(s.body, open)
		switch {
		case refused != nil:
			return cell{}, refused
		case end > open && s.how.endsField(s.body[end+1:]):
			s.at = end + 1
			s.skipSpaces()
			return cell{text: s.body[open+1 : end], quoted: true}, nil
		case s.how.format == formatCSV:
			return cell{}, unclosed(s.body, open)
		}
	}
	for s.more() && !isLineEnd(s.body[s.at]) && !s.how.separates(s.body[s.at]) {
		s.at++
	}
	return cell{text: s.body[start:s.at]}, nil
}

func (s *csvScanner) skipSpaces() {
	for s.more() && s.body[s.at] == ' ' {
		s.at++
	}
}
