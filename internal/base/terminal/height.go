package terminal

import (
	"cmp"
	"strings"
)

const (
	// defaultHeight is for a terminal without a size.
	defaultHeight = 24
	// spareRows stay free for the command and the next prompt, or for the footer of a redraw.
	spareRows = 2
)

// Fits tells whether all that fill prints is in sight at once. A pipe takes any length.
func (s Screen) Fits(fill func(*Table)) bool {
	if !s.Terminal {
		return true
	}
	text := Render(s, fill)
	if s.Expand != nil {
		text = s.Expand(text)
	}
	rows := 0
	for line := range strings.Lines(text) {
		rows += s.rowsOf(strings.TrimSuffix(line, "\n"))
	}
	return rows <= s.freeRows()
}

func (s Screen) freeRows() int { return cmp.Or(s.Height, defaultHeight) - spareRows }

// rowsOf counts the rows over which the terminal breaks a line.
func (s Screen) rowsOf(line string) int { return max(1, (Width(line)+s.Width-1)/s.Width) }

// Grow raises a count towards most, as far as the output fits the screen. fill must read the count,
// and print at least one line for each unit of it.
func (s Screen) Grow(count *int, most int, fill func(*Table)) {
	least := *count
	// It counts down, because the last item may replace the line that says what is left out.
	for *count = min(most, s.freeRows()); *count > least; *count-- {
		if s.Fits(fill) {
			return
		}
	}
	*count = least
}

// Try sets an option that fill reads, if the output then fits the screen.
func (s Screen) Try(option *bool, fill func(*Table)) {
	*option = true
	*option = s.Fits(fill)
}
