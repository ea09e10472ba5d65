package sqlite

import (
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"forebay/sinks/sqlsink"
)

func (*session) AddSQL(t *sqlsink.Table, c *sqlsink.Column) string {
	added := columnOf(c)
	added.notNull = false // the stored rows have no value
	return "ALTER TABLE " + quote(t.Name) + " ADD COLUMN " + tableOf(t).definition(added)
}

// addsRowIDName matches a statement of AddSQL whose column has one of the names of the row ID. Its
// groups are the text before the column's definition, the table's name without its outer
// quotes, and the column's quoted name.
var addsRowIDName = regexp.MustCompile(`^(ALTER TABLE "((?:[^"]|"")*)" ADD COLUMN )((?i)"(?:rowid|oid|_rowid_)")(?: |$)`)

// alter runs an ALTER TABLE statement in the open transaction. SQLite does not add a column with a
// name of the row ID, so alter adds it under another name, and then corrects the stored definition.
func (ses *session) alter(statement string) error {
	match := addsRowIDName.FindStringSubmatch(statement)
	if match == nil {
		return asMisfit(ses.exec(statement))
	}
	start, table, name := match[1], match[2], match[3]
	temporary := quote("forebay_" + rand.Text())
	definition := strings.ReplaceAll(statement[len(start):], name, temporary)
	if err := ses.exec(start + definition); err != nil {
		return asMisfit(err)
	}
	// From here on, an error is no misfit, because the transaction must be rolled back.
	if err := ses.replaceInDefinition(temporary, name); err != nil {
		return fmt.Errorf("naming the new column %s: %w", name, err)
	}
	return ses.reviewRowIDUsers(table, strings.Trim(name, `"`))
}

// reviewRowIDUsers warns of each index, view and trigger that mentions a table and the name of its new
// column, because that name has meant the row ID until now. It rebuilds such an index, whose condition
// may now select other rows.
func (ses *session) reviewRowIDUsers(table, column string) error {
	users, err := ses.Query(uncancelled(), `SELECT type, name FROM sqlite_schema WHERE type <> 'table' AND instr(lower(sql), lower(?1))
		AND lower(sql) || ' ' GLOB '*[^a-z0-9_]' || lower(?2) || '[^a-z0-9_]*'`, table, column)
	if err != nil {
		return err
	}
	for _, user := range users {
		kind, name := user[0], user[1]
		ses.cfg.Logger.Warn("a new column hides the row ID, which an index, view or trigger may use", "table", table, "column", column,
			"help", fmt.Sprintf("if the %s %s means the row ID, recreate it with another of the names rowid, oid and _rowid_", kind, name))
		if kind != "index" {
			continue
		}
		if err := ses.exec("REINDEX main." + quote(name)); err != nil {
			return fmt.Errorf("rebuilding index %q: %w", name, err)
		}
	}
	return nil
}

// replaceInDefinition edits the statement that SQLite has stored for a table, and checks that SQLite
// can still parse it. The transaction must already have changed the schema, because only that makes
// other connections read the definitions again.
func (ses *session) replaceInDefinition(old, replacement string) error {
	if err := ses.exec(`PRAGMA writable_schema = ON`); err != nil {
		return err
	}
	err := ses.exec(`UPDATE sqlite_schema SET sql = replace(sql, ?1, ?2) WHERE type = 'table' AND instr(sql, ?1)`, old, replacement)
	if err := errors.Join(err, ses.exec(`PRAGMA writable_schema = RESET`)); err != nil {
		return err
	}
	return ses.exec(`SELECT 1 FROM sqlite_schema LIMIT 0`)
}
