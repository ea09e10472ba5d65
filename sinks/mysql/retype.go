package mysql

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

// readAttributes stores the server's own text for each column, because MODIFY removes every attribute
// that it does not repeat. A user who has privileges only on columns cannot read that text.
func (c *conn) readAttributes(ctx context.Context, stored *sqlsink.Stored) error {
	made, err := c.Query(ctx, "SHOW CREATE TABLE "+quote(stored.Name))
	if len(made) == 0 {
		return unlessRefused(err)
	}
	attributes := map[string]string{}
	for _, column := range stored.Columns {
		if _, after, found := strings.Cut(made[0][1], "\n  "+quote(column.Name)+" "+column.SQL); found {
			line, _, _ := strings.Cut(after, "\n")
			attributes[column.Name] = strings.TrimSuffix(line, ",")
		}
	}
	detailOf(stored).attributes = attributes
	return nil
}

// AlterTypeSQL implements [sqlsink.Alterer].
func (*dialect) AlterTypeSQL(t *sqlsink.Table, c *sqlsink.StoredColumn, typ string) string {
	clause, _ := modifyClause(t, c, typ)
	return "ALTER TABLE " + quote(t.Stored.Name) + " " + clause
}

// fittedType gives a key column's new type the length that the key allows.
func fittedType(t *sqlsink.Table, column, typ string) string {
	at := slices.IndexFunc(t.Columns, func(c sqlsink.Column) bool { return c.Name == column })
	if at < 0 {
		return typ
	}
	changed := &sqlsink.Table{Columns: slices.Clone(t.Columns)}
	changed.Columns[at].Type = typeOf(typ)
	return typeSQL(changed, &changed.Columns[at])
}

// modifyClause gives a column another type. If the column's attributes are unknown, isComplete is false
// and the clause asks the operator for them.
func modifyClause(t *sqlsink.Table, c *sqlsink.StoredColumn, typ string) (clause string, isComplete bool) {
	typ = fittedType(t, c.Name, typ)
	clause = "MODIFY " + quote(c.Name) + " " + typ
	if attributes, known := detailOf(t.Stored).attributes[c.Name]; known {
		return clause + adaptAttributes(attributes, typeOf(typ)), true
	}
	if !c.Nullable {
		clause += " NOT NULL"
	}
	return clause + " /* repeat the column's other attributes from SHOW CREATE TABLE */", false
}

const quotedText = `'(?:[^'\\]|\\.|'')*'`

// typedAttribute matches the attributes that depend on a column's type. It also matches quoted texts and
// names, so that nothing inside them is taken for an attribute.
var typedAttribute = regexp.MustCompile(` DEFAULT (?:NULL\b|` + quotedText + `)| (?:CHARACTER SET|COLLATE) \w+|` +
	` (?:DEFAULT|ON UPDATE) (?i:current_timestamp)(?:\(\d*\))?| CHECK \(json_valid\((?:` + "`[^`]*`" + `)+\)\)|` + quotedText + "|`[^`]*`")

// adaptAttributes rewrites a column's attributes into the form that its new type accepts.
func adaptAttributes(attributes string, to sqlsink.Type) string {
	return typedAttribute.ReplaceAllStringFunc(attributes, func(part string) string {
		switch has := func(prefix string) bool { return strings.HasPrefix(part, prefix) }; {
		case part == " DEFAULT NULL": // it is implied, and a primary key rejects it
			return ""
		case has(" CHECK"): // it is what makes a column JSON in MariaDB
			return ""
		case has(" CHARACTER SET"), has(" COLLATE"):
			if to.Class != sqlsink.Text {
				return ""
			}
		case has(" DEFAULT '"):
			if to.Class == sqlsink.JSON || unbounded(&sqlsink.Column{Type: to}) { // MySQL allows only expressions there
				return " DEFAULT (" + strings.TrimPrefix(part, " DEFAULT ") + ")"
			}
		case has(" ") && (to.Class == typed.Local || to.Class == sqlsink.Time): // the precisions must agree
			name, _, _ := strings.Cut(part, "(")
			return fmt.Sprintf("%s(%d)", name, to.Places)
		}
		return part
	})
}
