package httpin

import (
	"bytes"
	"net/http"
	"strings"
)

// columnBytes is about the memory that a column takes beside its name.
const columnBytes = 192

// csvHeader is a header row whose names can be the keys of objects.
type csvHeader struct {
	// names has a trimmed cell for each column. A name may be empty.
	names []cell
	// columns has the index of each name that is not empty.
	columns map[string]int
	line    int
}

// newCSVHeader checks the header that s has just read.
func newCSVHeader(s *csvScanner, cells []cell) (*csvHeader, *refusal) {
	h := &csvHeader{columns: map[string]int{}, line: s.line()}
	for i, c := range cells {
		name := c.name()
		earlier, taken := h.columns[name]
		switch {
		case c.separator != 0 && c.separator != cells[0].separator:
			return nil, refuse(http.StatusBadRequest, "the header in line %d has both %q and %q, and either may be the separator: "+
				"quote the names, or set csv.separator in the receiver", h.line, cells[0].separator, c.separator)
		case len(cells) == 1 && !c.quoted && strings.ContainsAny(name, usualSeparators):
			return nil, refuse(http.StatusBadRequest, "the header in line %d has another separator than Content-Type, sep= or the receiver's csv.separator says: "+
				"correct that, or quote the header if it is one name", h.line)
		case strings.Contains(name, "\x00"):
			return nil, refuse(http.StatusBadRequest, "the header has a NUL byte: if the body is UTF-16, add charset=utf-16le or charset=utf-16be to Content-Type")
		case taken:
			return nil, refuse(http.StatusBadRequest, "columns %d and %d of the header in line %d are both named %s: rename one",
				earlier+1, i+1, h.line, forSender(name))
		case name != "":
			h.columns[name] = i
		}
		h.names = append(h.names, c.trimmed())
	}
	return h, nil
}

// check refuses the row that s has just read, unless it is certain which name each value has.
func (h *csvHeader) check(s *csvScanner, cells []cell) *refusal {
	// Even an empty cell too many may come from a separator in an earlier value, as in 1,50.
	if len(cells) != len(h.names) {
		return refuse(http.StatusBadRequest, "the number of cells is %d in line %d, but %d in the header in line %d: "+
			"give each row a cell for each name, quote values that hold a separator, and remove titles", len(cells), s.line(), len(h.names), h.line)
	}
	for i, name := range h.names {
		if len(name.text) == 0 && cells[i].hasText() {
			return refuse(http.StatusBadRequest, "column %d has a value in line %d, but no name in the header in line %d: "+
				"name the column, or remove the header's line if it is a title", i+1, s.line(), h.line)
		}
	}
	if h.isRepeatedBy(cells) {
		return refuse(http.StatusBadRequest, "line %d is a second header: send each file in a POST of its own", s.line())
	}
	return nil
}

// isRepeatedBy reports whether a row has all the names, in any order, as where files were joined.
// A single name is no evidence.
func (h *csvHeader) isRepeatedBy(cells []cell) bool {
	seen := map[int]bool{}
	for _, c := range cells {
		text := c.trimmed().text
		if bare, marked := bytes.CutPrefix(text, []byte(markUTF8)); marked {
			text = bytes.Trim(bare, `"`)
		}
		if column, named := h.columns[string(text)]; named {
			seen[column] = true
		} else if len(text) > 0 {
			return false
		}
	}
	return len(seen) > 1 && len(seen) == len(h.columns)
}
