// Package terminal formats output for people. It provides tables that fit the screen, and streams
// that escape control characters. It does not depend on Forebay's data types.
//
// Scripts read the same output, so when the output is a pipe, a table includes every column in full
// and has exactly one line per row. Only [Escaper] is safe for concurrent use.
package terminal

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// Table collects lines and rows. The cells of adjacent rows are aligned.
type Table struct {
	// Screen is where the table will be read.
	Screen Screen
	rows   [][]string
}

// Render returns the text that fill puts into a table for the screen.
func Render(s Screen, fill func(*Table)) string {
	t := &Table{Screen: s}
	fill(t)
	return new(Columns).Text(t.rows)
}

// Row adds a row. Each cell is written as [Cell] writes it.
func (t *Table) Row(cells ...any) { t.rows = append(t.rows, Cells(cells...)) }

// Line adds formatted text and ends the line. It escapes nothing, and a tab ends a cell.
func (t *Table) Line(format string, args ...any) {
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		t.rows = append(t.rows, strings.Split(line, "\t"))
	}
}

// word matches a word. A command in backquotes counts as one, so that it can be copied.
var word = regexp.MustCompile("(`[^`]*`|\\S)+")

// Wrapped adds a text after a label. On a screen, further lines are indented past the label.
func (t *Table) Wrapped(label, text string) {
	text = Plain(text)
	if t.Screen.Width == 0 {
		t.Line("%s%s", label, text)
		return
	}
	if t.Screen.Expand != nil {
		text = t.Screen.Expand(text)
	}
	indent := strings.Repeat(" ", Width(label))
	line, space := label, ""
	for _, next := range word.FindAllString(text, -1) {
		if space != "" && Width(line+space+next) > t.Screen.Width {
			t.Line("%s", line)
			line, space = indent, ""
		}
		line, space = line+space+next, " "
	}
	t.Line("%s", line)
}

// Cell writes a value for a table: escaped by [Plain], and "-" if it is empty.
func Cell(value any) string { return cmp.Or(Plain(fmt.Sprint(value)), "-") }

// Cells applies [Cell] to each value.
func Cells(values ...any) []string {
	cells := make([]string, len(values))
	for i, value := range values {
		cells[i] = Cell(value)
	}
	return cells
}
