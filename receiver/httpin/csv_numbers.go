package httpin

import (
	"bytes"
	"net/http"
	"slices"
	"strings"

	"forebay/internal/base/numerals"
)

// CSVNumbers says how the numbers of CSV and TSV are written.
type CSVNumbers struct {
	// Decimal is "." or ",". With "", cells are stored as they are written.
	Decimal string
	// Thousands is ".", ",", " " or "'", or "" if digits are not grouped. It needs Decimal.
	Thousands string
	// TextColumns names the columns that never hold numbers, in upper or lower case.
	TextColumns []string
}

// numberReader converts the numbers of one body. Without a format, it only collects the evidence
// that tells whether they are ambiguous.
type numberReader struct {
	format  numerals.Format
	header  *csvHeader
	columns []numberColumn
	// digits holds the converted cells of the current row.
	digits []byte
}

// numberColumn is what the cells of one column have shown so far.
type numberColumn struct {
	isText    bool
	converted bool
	// has is indexed by shape. With a format, it covers only the cells that are not numbers.
	has [numerals.Separated + 1]bool
}

// newNumberReader accepts nil options.
func newNumberReader(options *CSVNumbers, header *csvHeader) *numberReader {
	n := &numberReader{header: header, columns: make([]numberColumn, len(header.names))}
	if options == nil {
		return n
	}
	n.format = numerals.Format{Decimal: options.Decimal, Thousands: options.Thousands}
	for name, i := range header.columns {
		n.columns[i].isText = slices.ContainsFunc(options.TextColumns, func(text string) bool { return strings.EqualFold(text, name) })
	}
	return n
}

// read converts, in place, the row that s has just read. The cells are valid until the next call.
func (n *numberReader) read(s *csvScanner, cells []cell) *refusal {
	n.digits = n.digits[:0]
	for i := range cells {
		switch column := &n.columns[i]; {
		case column.isText:
		case n.format.Decimal == "":
			column.has[numerals.ShapeOf(bytes.TrimSpace(cells[i].text))] = true
		default:
			if refused := n.convert(s, i, &cells[i]); refused != nil {
				return refused
			}
		}
	}
	return nil
}

// convert refuses a cell that a sink would misread if it were left as text. It also refuses a column
// that appears to hold addresses or versions, some of which look like numbers by chance.
func (n *numberReader) convert(s *csvScanner, i int, c *cell) *refusal {
	column, text, start := &n.columns[i], bytes.TrimSpace(c.text), len(n.digits)
	var isNumber bool
	n.digits, isNumber = n.format.Append(n.digits, text)
	if !isNumber {
		column.has[numerals.ShapeOf(text)] = true
	} else if !bytes.Equal(n.digits[start:], text) {
		c.text, column.converted = n.digits[start:], true
	}
	const advice = "correct the file or the receiver's csv.decimalSeparator and csv.thousandsSeparator, or add the column to csv.textColumns if it contains text"
	switch {
	case column.has[numerals.Ambiguous], column.has[numerals.DecimalPoint]:
		return refuse(http.StatusBadRequest, "the value %s on line %d, column %s, contains a period that does not match the receiver's number format: %s",
			forSender(string(text)), s.line(), forSender(n.header.names[i].name()), advice)
	case column.converted && column.has[numerals.Separated]:
		return refuse(http.StatusBadRequest, "column %s is ambiguous as of line %d, because only some of its values that contain periods or commas match the receiver's number format: %s",
			forSender(n.header.names[i].name()), s.line(), advice)
	}
	return nil
}

// ambiguousColumn returns the name of the first column with a number such as 1.500 that the body
// does not explain, or "". Another number in the column can prove that the point is decimal. In a
// comma-separated body the point counts as decimal, unless some cell has a decimal comma.
func (n *numberReader) ambiguousColumn(separator byte) string {
	hasComma := func(c numberColumn) bool { return c.has[numerals.DecimalComma] }
	if separator == ',' && !slices.ContainsFunc(n.columns, hasComma) {
		return ""
	}
	for i, column := range n.columns {
		provesPoint := column.has[numerals.DecimalPoint] && !hasComma(column)
		if column.has[numerals.Ambiguous] && !provesPoint {
			return n.header.names[i].name()
		}
	}
	return ""
}
