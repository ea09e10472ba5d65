package mapping

import "forebay/sinks/internal/mapped"

// ColumnOf returns the index of the first column whose whole expression is one variable, such as
// "offset". It returns -1 if there is none.
func (p *Program) ColumnOf(variable string) int {
	return mapped.Describe(p).ColumnOf(variable)
}
