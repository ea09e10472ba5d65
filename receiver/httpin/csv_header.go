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
			return nil, refuse(http.StatusBadRequest, "ambiguous separator: the header row on line %d contains both %q and %q; quote the column names, or set csv.separator in the receiver", h.line, cells[0].separator, c.separator)
		case len(cells) == 1 && !c.quoted && strings.ContainsAny(name, usualSeparators):
			return nil, refuse(http.StatusBadRequest, "the header row on line %d does not use the separator specified by Content-Type, sep= or the receiver's csv.separator: "+
				"correct the separator, or quote the header if it is a single column name", h.line)
		case strings.Contains(name, "\x00"):
			return nil, refuse(http.StatusBadRequest, "the header row contains a NUL byte: if the body is UTF-16, add charset=utf-16le or charset=utf-16be to Content-Type")
		case taken:
			return nil, refuse(http.StatusBadRequest, "duplicate column name: columns %d and %d of the header row on line %d are both named %s; rename one of them",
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
		return refuse(http.StatusBadRequest, "wrong number of cells: found %d on line %d, but %d in the header row on line %d; "+
			"give each row one cell per column, quote values that contain a separator, and remove any title lines", len(cells), s.line(), len(h.names), h.line)
	}
	for i, name := range h.names {
		if len(name.text) == 0 && cells[i].hasText() {
			return refuse(http.StatusBadRequest, "column %d has a value on line %d, but no name in the header row on line %d: name the column or, if that row is a title, remove it", i+1, s.line(), h.line)
		}
	}
	if h.isRepeatedBy(cells) {
		return refuse(http.StatusBadRequest, "line %d repeats the header row: send each file in a separate request", s.line())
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
