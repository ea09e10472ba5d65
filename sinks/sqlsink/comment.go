package sqlsink

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/byname"
)

// fieldNote is what a column remembers of the field that made it. It is stored as the column's
// comment, so it is made, copied and dropped together with the column.
type fieldNote struct {
	field string
	// kind is that of the field's first values, or of its schema.
	kind string
}

// comment has no character that ends a string or a comment of SQL.
func (n fieldNote) comment() string {
	return "forebay: field=" + url.QueryEscape(n.field) + " kind=" + url.QueryEscape(n.kind)
}

// noteInComment also finds a note among the words of a person.
var noteInComment = regexp.MustCompile(`forebay: field=(\S+) kind=(\S*)`)

// noteOf reads a column's comment. A column that was renamed has no note, and one that was given
// another class of type has no kind.
func (l *layout) noteOf(c *StoredColumn) fieldNote {
	parts := noteInComment.FindStringSubmatch(c.Comment)
	if parts == nil {
		return fieldNote{}
	}
	field, err := url.QueryUnescape(parts[1])
	suffix, named := strings.CutPrefix(c.Name, field)
	if err != nil || !named || strings.Trim(suffix, "_") != "" {
		return fieldNote{}
	}
	kind, err := url.QueryUnescape(parts[2])
	if err != nil || (!l.hasKind(c, kind) && (kind != "int" || !l.hasKind(c, sinks.KindDecimal))) {
		kind = ""
	}
	return fieldNote{field: field, kind: kind}
}

// hasKind tells whether a column has the class of type that the sink gives to a kind.
func (l *layout) hasKind(c *StoredColumn, kind string) bool {
	made := Column{Rules: l.fieldRules}
	l.setKind(&made, kind)
	return made.Class == c.Class || SameName(made.SQL, c.SQL)
}

// fieldName returns the name by which fields and settings find the column.
func (c *Column) fieldName() string { return cmp.Or(c.note.field, c.Name) }

// goesByOwnName tells whether a column matches no name that differs from its own in underscores.
func (c *Column) goesByOwnName() bool { return c.isRest || c.MarksDeleted }

// lookUp finds the column that a setting names under fields, or returns -1.
func (t *Table) lookUp(name string) int {
	if i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.fieldName() == name }); i >= 0 {
		return i
	}
	names := namesOf(t.Columns)
	for i := range t.Columns {
		if t.Columns[i].goesByOwnName() && !SameName(names[i], name) {
			names[i] = ""
		}
	}
	return byname.LookUp(names, name)
}
