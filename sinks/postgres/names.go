package postgres

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks/sqlsink"
)

const defaultSchema = "public"

// cutSchema splits a value of the key table at a dot that comes before any expression.
func cutSchema(table string) (schema, name string, found bool) {
	if schema, name, found = strings.Cut(table, "."); !found || strings.Contains(schema, "{") {
		return "", table, false
	}
	return schema, name, true
}

// resolved moves a schema from Table or DSN into Schema. So all ways to write a name have one
// destination, and one owner.
func (s *Settings) resolved() (_ *Settings, qualified bool) {
	next := *s
	schema, name, qualified := cutSchema(s.Table)
	if qualified {
		next.Schema, next.Table = schema, name
	} else if s.Schema == defaultSchema {
		next.Schema = cmp.Or(s.currentSchema(), defaultSchema)
	}
	return &next, qualified
}

func (s *Settings) validateNames(report setting.Report) {
	if err := checkName(s.Schema); err != nil {
		report("schema", "%v", err)
	}
	schema, name, found := cutSchema(s.Table)
	_, _, twice := cutSchema(name)
	switch err := checkName(schema); {
	case !found:
	case err != nil:
		report("table", "%v", err)
	case twice || schema == "" || name == "" || strings.Contains(schema, `"`) || name[0] == '"':
		report("table", "%q is not a valid table name: expected a name such as orders or sales.orders, without a database name or SQL quotes", s.Table)
	case s.Schema != defaultSchema && s.Schema != schema:
		report("table", "%q specifies a different schema than schema = %q: specify the schema in only one place", s.Table, s.Schema)
	}
}

// namesakeSQL finds the table itself, or else one that psql's user would take for it. Its last
// choice is the same name in a schema of another case, if the sink's own is missing.
const namesakeSQL = `WITH w AS (SELECT ?::text AS space, ?::text AS name, ?::text AS bare, ?::boolean AS by_path)
SELECT n.nspname, c.relname::text, (n.nspname <> w.space)::int * 2 + (c.relname <> w.name)::int
FROM w, pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p', 'v', 'f') AND (n.nspname = w.space AND c.relname = w.name
	OR lower(n.nspname || '.' || c.relname) = w.bare
	OR lower(c.relname) = w.bare AND (lower(n.nspname) = lower(w.space) OR w.by_path AND n.nspname = ANY (current_schemas(false))))
UNION ALL SELECT n.nspname, w.name, 4 FROM w, pg_namespace n
WHERE lower(n.nspname) = lower(w.space) AND NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = w.space)
ORDER BY 3, 1, 2 LIMIT 1`

var _ sqlsink.NamesakeFinder = (*conn)(nil)

// Namesake implements [sqlsink.NamesakeFinder]. The search_path counts if no schema is named.
func (c *conn) Namesake(ctx context.Context, named string) (meant, why string, err error) {
	own, table := c.placeOf(named)
	bare := sqlsink.LowerASCII(strings.ReplaceAll(table, `"`, ""))
	namesSchema := c.qualified || c.choice != nil || own != cmp.Or(c.settings.currentSchema(), defaultSchema)
	found, err := c.Query(ctx, namesakeSQL, own, table, bare, !namesSchema)
	if len(found) == 0 {
		return "", "", err
	}
	schema, name := found[0][0], found[0][1]
	switch meant = schema + "." + name; {
	case schema == own && name == table:
		return "", "", nil
	case strings.EqualFold(meant, bare):
		return meant, "A dot that comes from an expression is treated as part of the table name", nil
	case !strings.EqualFold(schema, own):
		return meant, "The sink does not use search_path", nil
	}
	return meant, "The sink uses names exactly as written, so they are case-sensitive", nil
}

// TableNames lists the tables and views. Those outside the sink's schema are qualified. If the pattern
// chooses the schema, so are all others, except for those with a dot in their name.
func (c *conn) TableNames(ctx context.Context) ([]string, error) {
	found, err := c.Query(ctx, `SELECT CASE WHEN n.nspname = ?::text AND (?::boolean OR c.relname LIKE '%.%') THEN ''
	ELSE n.nspname || '.' END || c.relname
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p', 'v', 'f') AND n.nspname NOT IN ('pg_catalog', 'information_schema')`, c.settings.Schema, c.choice == nil)
	return slices.Concat(found...), err
}
