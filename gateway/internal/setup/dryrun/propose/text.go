package propose

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"forebay/sinks"
)

// Proposal holds the keys to set in a mapping. Those that are empty stay as they are.
type Proposal struct {
	Fields  string   `json:"fields,omitempty"`
	Unwrap  string   `json:"unwrap,omitempty"`
	Each    string   `json:"each,omitempty"`
	Columns []Column `json:"columns,omitempty"`
	// rest is the name that a comment suggests for mapping.rest, or "".
	rest string
}

// SuggestRest adds a comment about mapping.rest, with a name that no column has.
func (p *Proposal) SuggestRest() {
	p.rest = "_rest"
	for slices.ContainsFunc(p.Columns, func(c Column) bool { return strings.EqualFold(c.Name, p.rest) }) {
		p.rest += "_"
	}
}

// Column is a [sinks.Column] with a note for the reader.
type Column struct {
	Name  string     `json:"name"`
	Value string     `json:"value,omitempty"`
	Type  string     `json:"type,omitempty"`
	Unit  sinks.Unit `json:"unit,omitempty"`
	Note  string     `json:"note,omitempty"`
}

// MappingColumns returns the columns without their notes.
func (p *Proposal) MappingColumns() (columns []sinks.Column) {
	for _, c := range p.Columns {
		columns = append(columns, sinks.Column{Name: c.Name, Value: c.Value, Type: c.Type, Unit: c.Unit})
	}
	return columns
}

// Doubts returns the notes for a reader who sees only the table.
func (p *Proposal) Doubts() (doubts []string) {
	for _, c := range p.Columns {
		if c.Note != "" && c.Unit != "" {
			doubts = append(doubts, fmt.Sprintf("this table requires { %s } in mapping.columns (%s)", c.keys(), c.Note))
		} else if c.Note != "" {
			doubts = append(doubts, fmt.Sprintf("column %q: %s", c.Name, c.Note))
		}
	}
	return doubts
}

// Text returns the proposal as TOML, with sql as a comment.
func (p *Proposal) Text(sink, sql string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# For [sinks.%s.mapping]\n", sink)
	for _, line := range pairs("fields", p.Fields, "unwrap", p.Unwrap, "each", p.Each) {
		b.WriteString(line + "\n")
	}
	if p.rest != "" {
		fmt.Fprintf(&b, "# rest = %q  # stores the fields of future records that these columns do not cover\n", p.rest)
	}
	if len(p.Columns) == 0 {
		b.WriteString("# The columns are derived from the schema.\n")
	} else {
		b.WriteString("columns = " + p.ColumnList() + "\n")
	}
	if sql != "" {
		b.WriteString("\n# With these columns, a new table would be created as follows. Use --sql to print only the SQL.\n")
	}
	for line := range strings.Lines(sql) {
		b.WriteString("# " + printable(strings.TrimSuffix(line, "\n")) + "\n")
	}
	return b.String()
}

// ColumnList returns the value of the key columns, with the notes as comments.
func (p *Proposal) ColumnList() string {
	var b strings.Builder
	b.WriteString("[\n")
	for _, c := range p.Columns {
		b.WriteString("  { " + c.keys() + " },")
		if c.Note != "" {
			b.WriteString("  # " + c.Note)
		}
		b.WriteString("\n")
	}
	return b.String() + "]"
}

func (c Column) keys() string {
	return strings.Join(pairs("name", c.Name, "value", c.Value, "type", c.Type, "unit", string(c.Unit)), ", ")
}

// pairs takes keys and values in turn, and leaves out the empty values.
func pairs(list ...string) (all []string) {
	for ; len(list) > 0; list = list[2:] {
		if list[1] != "" {
			all = append(all, list[0]+" = "+Quote(list[1]))
		}
	}
	return all
}

// Quote returns a string of TOML. An expression gets single quotes, as in the manual.
func Quote(text string) string {
	if strings.ContainsAny(text, `"\(`) && !strings.HasPrefix(text, "decimal(") && !strings.Contains(text, "'") && printable(text) == text {
		return "'" + text + "'"
	}
	return `"` + printable(strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(text)) + `"`
}

// printable escapes the characters that TOML forbids or a reader cannot see.
func printable(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, `\U%08X`, r)
		}
	}
	return b.String()
}
