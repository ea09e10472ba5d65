package terminal

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// gutter is the number of spaces between two columns.
const gutter = 2

// Width is the number of screen columns that a text takes. Each character counts as one.
func Width(text string) int { return utf8.RuneCountInString(text) }

// Columns aligns rows of cells. The zero value is ready to use.
//
// A long list may be passed in chunks. A column then grows when a chunk needs it, and never
// shrinks.
type Columns struct {
	least []int // the widths that earlier chunks had
}

// Text aligns the rows, and ends each with a newline.
func (c *Columns) Text(rows [][]string) string {
	var text strings.Builder
	for _, line := range c.lines(rows) {
		text.WriteString(line + "\n")
	}
	return text.String()
}

// lines aligns as text/tabwriter does. The last cell of a row is neither measured nor padded.
// A column spans adjacent rows only: a shorter row ends it.
func (c *Columns) lines(rows [][]string) []string {
	padded := make([][]string, len(rows))
	for i, row := range rows {
		padded[i] = slices.Clone(row)
		for len(c.least) < len(row)-1 {
			c.least = append(c.least, 0)
		}
	}
	for column, least := range c.least {
		first := 0
		for end := range len(rows) + 1 {
			if end == len(rows) || column >= len(rows[end])-1 {
				c.least[column] = max(c.least[column], pad(padded[first:end], column, least))
				first = end + 1
			}
		}
	}
	lines := make([]string, len(rows))
	for i, row := range padded {
		lines[i] = strings.Join(row, "")
	}
	return lines
}

// pad fills one column of the rows to a common width plus the gutter. It returns that width.
func pad(rows [][]string, column, least int) int {
	width := least
	for _, row := range rows {
		width = max(width, Width(row[column]))
	}
	for _, row := range rows {
		row[column] += strings.Repeat(" ", width+gutter-Width(row[column]))
	}
	return width
}
