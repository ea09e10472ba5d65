package mapping

import "slices"

// StatesType reports whether a column's kind comes from its setting "type".
func (p *Program) StatesType(column int) bool {
	return slices.ContainsFunc(p.config.Columns, func(c Column) bool { return c.Type != "" && c.Name == p.names[column] })
}
