package terminal

import (
	"slices"
	"strings"
)

// Grid is a table that fits itself to the screen. It takes these steps until it fits:
//
//  1. It moves notes below their rows.
//  2. It shortens cells.
//  3. It leaves columns out.
//  4. It puts long names on lines of their own.
type Grid struct {
	Columns []Column
	// NotesBelow puts notes below their rows even on a wide screen.
	NotesBelow bool

	rows [][]Brief
}

// Column says what a grid may do with a column on a narrow screen.
type Column struct {
	Title string
	// Note marks free text, which may go below its row.
	Note bool
	// Drop is the order in which columns are left out: 1 first, then 2. Zero means never.
	Drop int
	// Name marks text of any length. A name that is too long goes on a line above its row.
	Name bool
	// ScreenOnly keeps the column out of pipes, because scripts count the released columns.
	ScreenOnly bool
}

// Brief is a cell that has a shorter form.
type Brief struct{ Full, Short string }

// Row adds a row, which may end before the last column. A cell of one space stays blank.
func (g *Grid) Row(cells ...any) {
	row := make([]Brief, len(cells))
	for i, cell := range cells {
		if b, ok := cell.(Brief); ok {
			row[i] = Brief{Cell(b.Full), Cell(b.Short)}
		} else {
			row[i] = Brief{Cell(cell), Cell(cell)}
		}
	}
	g.rows = append(g.rows, row)
}

// layout holds the choices for printing a grid. The zero value is the layout for a pipe.
type layout struct {
	screen, notesBelow, short bool
	// dropped is the highest Column.Drop that is left out.
	dropped int
	// longest is the widest name that stays in its row. Zero means any.
	longest int
}

func (l layout) shows(c Column) bool {
	return (l.screen || !c.ScreenOnly) && (!c.Note || !l.notesBelow) && (c.Drop == 0 || c.Drop > l.dropped)
}

func (l layout) above(c Column, cell Brief) bool {
	return c.Name && l.longest > 0 && Width(cell.Short) > l.longest
}

// cells returns the row of titles and all other rows. A name that is too long is left blank.
func (g *Grid) cells(l layout) [][]string {
	all := make([][]string, 1+len(g.rows))
	for i, c := range g.Columns {
		if !l.shows(c) {
			continue
		}
		all[0] = append(all[0], c.Title)
		for r, row := range g.rows {
			switch {
			case i >= len(row):
			case l.above(c, row[i]):
				all[r+1] = append(all[r+1], " ")
			case l.short:
				all[r+1] = append(all[r+1], row[i].Short)
			default:
				all[r+1] = append(all[r+1], row[i].Full)
			}
		}
	}
	return all
}

// lines aligns the cells. Each row is filled with empty cells to one past the last column. So
// every column spans all rows, and every line has the grid's width plus one gutter.
func (g *Grid) lines(l layout) []string {
	rows := g.cells(l)
	length := len(rows[0]) + 1
	for i, row := range rows {
		rows[i] = append(row, make([]string, length-len(row))...)
	}
	return new(Columns).lines(rows)
}

// fit finds the fullest layout for a width.
func (g *Grid) fit(width int) layout {
	l := layout{screen: true}
	tooWide := func() bool { return Width(g.lines(l)[0])-gutter > width }
	// A note that names a command goes below, because Screen.Expand makes it longer.
	l.notesBelow = g.NotesBelow || tooWide() || slices.ContainsFunc(g.rows, func(row []Brief) bool {
		return slices.ContainsFunc(row, func(b Brief) bool { return strings.Contains(b.Full, "`") })
	})
	l.short = tooWide()
	dropColumns := func() {
		for tooWide() && slices.ContainsFunc(g.Columns, func(c Column) bool { return c.Drop > l.dropped }) {
			l.dropped++
		}
	}
	dropColumns()
	if tooWide() {
		l.longest, l.dropped = 8, 0
		dropColumns()
	}
	return l
}

// Grid adds a grid, fitted to the table's screen.
func (t *Table) Grid(g *Grid) {
	if t.Screen.Width == 0 {
		t.rows = append(t.rows, g.cells(layout{})...)
		return
	}
	l := g.fit(t.Screen.Width)
	lines := g.lines(l)
	t.Line("%s", strings.TrimRight(lines[0], " "))
	for r, row := range g.rows {
		for i, cell := range row {
			repeated := r > 0 && i < len(g.rows[r-1]) && g.rows[r-1][i] == cell
			if l.above(g.Columns[i], cell) && !repeated {
				t.Line("%s:", cell.Short)
			}
		}
		t.Line("%s", strings.TrimRight(lines[r+1], " "))
		for i, cell := range row {
			if g.Columns[i].Note && l.notesBelow && cell.Full != "-" {
				t.Wrapped("  ", cell.Full)
			}
		}
	}
}
