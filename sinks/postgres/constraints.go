package postgres

import (
	"context"
	"regexp"
	"strings"

	"forebay/sinks/sqlsink"
)

var _ sqlsink.ConstraintReader = (*conn)(nil)

// ReferringColumns implements a part of [sqlsink.ConstraintReader]. A partition repeats the foreign keys
// of its parent, so only those without a parent count.
func (c *conn) ReferringColumns(ctx context.Context, stored *sqlsink.Stored) ([][]string, error) {
	return c.Query(ctx, `SELECT k.oid, k.conrelid::regclass, k.conrelid::regclass, a.attname, r.attname
		FROM pg_constraint k CROSS JOIN unnest(k.conkey, k.confkey) WITH ORDINALITY u(own, referred, n)
		JOIN pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = u.own
		JOIN pg_attribute r ON r.attrelid = k.confrelid AND r.attnum = u.referred
		WHERE k.contype = 'f' AND k.conparentid = 0 AND k.confrelid = to_regclass(?) ORDER BY k.oid, u.n`, c.Qualify(stored.Name))
}

// HasChecks implements a part of [sqlsink.ConstraintReader].
func (*conn) HasChecks(_ context.Context, stored *sqlsink.Stored) (bool, error) {
	d, ok := stored.Detail.(*detail)
	if !ok {
		return true, nil
	}
	for _, column := range d.columns {
		if column.domain || column.hidden {
			return true, nil
		}
	}
	return d.checks || d.partitioned, nil
}

// constantDefault matches a literal as the server prints it, with its casts.
var constantDefault = regexp.MustCompile(`^\(?('([^']|'')*'|-?[0-9.]+|true|false|NULL)\)?(::[\w ."\[\]]+(\([0-9, ]+\))?)*$`)

// ChangedSQL implements a part of [sqlsink.ConstraintReader]. It compares texts, because some types have
// no equality.
func (*conn) ChangedSQL(stored *sqlsink.Stored, c *sqlsink.StoredColumn) string {
	d, ok := stored.Detail.(*detail)
	if !ok || !constantDefault.MatchString(d.columns[c.Name].defaultSQL) {
		return ""
	}
	constant := quotedText.ReplaceAllStringFunc(d.columns[c.Name].defaultSQL, func(text string) string { return "E" + hidePlaceholders.Replace(text) })
	return quote(c.Name) + "::text IS DISTINCT FROM CAST(" + constant + " AS " + c.FullType + ")::text"
}

var (
	quotedText = regexp.MustCompile(`'([^']|'')*'`)
	// hidePlaceholders escapes the characters to which [numbered] gives a meaning.
	hidePlaceholders = strings.NewReplacer(`\`, `\\`, `?`, `\x3f`, `"`, `\x22`)
)

// HasVaryingDefault reports whether a column's default may differ for each row.
func (c *conn) HasVaryingDefault(stored *sqlsink.Stored, column *sqlsink.StoredColumn) bool {
	return column.HasDefault && c.ChangedSQL(stored, column) == ""
}

// TriggerSources returns the functions and the arguments of the triggers that can change a new row.
// A generic function such as moddatetime receives the column's name as an argument.
func (c *conn) TriggerSources(ctx context.Context, stored *sqlsink.Stored) ([][]string, error) {
	const forEachRow, before = "1", "2" // bits of tgtype
	fires := ""
	if c.settings.Replica {
		fires = " AND g.tgenabled IN ('A', 'R')"
	}
	return c.Query(ctx, treeSQL+` SELECT p.prosrc, replace(encode(g.tgargs, 'escape'), E'\\000', ' ') FROM pg_trigger g JOIN pg_proc p ON p.oid = g.tgfoid
		WHERE g.tgrelid IN (SELECT id FROM tree) AND g.tgtype & `+forEachRow+` <> 0 AND g.tgtype & `+before+` <> 0`+fires, c.Qualify(stored.Name))
}
