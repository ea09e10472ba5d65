package mapping

import (
	"slices"
	"strings"
)

// ColumnOf returns the index of the first column whose whole expression is one variable, such as
// "offset". It returns -1 if there is none.
func (p *Program) ColumnOf(variable string) int {
	for _, c := range p.config.Columns {
		if strings.Trim(c.Value, " \t\r\n()") == variable {
			return slices.Index(p.names, c.Name)
		}
	}
	return -1
}
