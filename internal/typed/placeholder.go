package typed

// Placeholder is the expression of a column that stands in for one whose type only a schema registry
// knows. A sink must not warn about the type of such a column.
const Placeholder = "nil /* from the schema */"
