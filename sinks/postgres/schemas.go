package postgres

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"forebay/sinks/internal/tablename"
	"forebay/sinks/sqlsink"
)

// schemaChoice locates the tables of a pattern that chooses their schema, such as
// {source.schema}.{source.table}. It is safe for concurrent use.
//
// Up to version 0.6, such a pattern named a table in the sink's own schema, with a dot in its name.
// That dotted table has the rows so far, so it takes precedence for as long as it exists. The user of
// such a sink needed no privileges outside that schema, and without them its new tables are dotted too.
type schemaChoice struct {
	// dotted has the names that referred to a dotted table when the sink last looked, and schemas
	// has the chosen schemas that existed.
	dotted, schemas sync.Map
}

// splitName returns the schema and the table that a name from the sink's pattern chooses. ok is
// false if the name belongs in the sink's own schema, which also keeps a record from choosing a
// system schema, or the internal tables of another sink.
func (d *dialect) splitName(name string) (schema, table string, ok bool) {
	if d.choice == nil {
		return "", "", false
	}
	schema, table, _ = strings.Cut(name, ".")
	isSystem := schema == "information_schema" || strings.HasPrefix(schema, "pg_")
	isInternal := strings.HasPrefix(sqlsink.LowerASCII(table), "forebay_")
	return schema, table, schema != "" && table != "" && !isSystem && !isInternal
}

// newSchemaChoice returns nil unless the pattern chooses the schema.
func newSchemaChoice(pattern string, namesSchema bool) *schemaChoice {
	if namesSchema || !tablename.ChoosesSchema(pattern) {
		return nil
	}
	return &schemaChoice{}
}

// placeOf returns the schema and the name of a table in the database.
func (d *dialect) placeOf(name string) (schema, table string) {
	if schema, table, ok := d.splitName(name); ok {
		if _, isDotted := d.choice.dotted.Load(name); !isDotted {
			return schema, table
		}
	}
	return d.settings.Schema, name
}

// CheckTableName applies the limits for names to the schema and the table separately.
func (d *dialect) CheckTableName(name string) error {
	if schema, table, ok := d.splitName(name); ok {
		return cmp.Or(checkName(schema), checkName(table))
	}
	return checkName(name)
}

// placesSQL reports whether the dotted table, the chosen schema and the chosen table exist. It
// compares the dotted name as text, because the type name would truncate it.
const placesSQL = `WITH w AS (SELECT ?::name AS own, ?::text AS dotted, ?::name AS space, ?::name AS name)
SELECT EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE nspname = own AND relname = dotted::name AND relname::text = dotted AND relkind IN ('r', 'p', 'v')),
	EXISTS (SELECT FROM pg_namespace WHERE nspname = space),
	EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE nspname = space AND relname = name)
FROM w`

// confinedSQL returns a row if the sink's own schema has a dotted table, and the user can create a
// table there but not in the chosen schema.
const confinedSQL = `SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE nspname = ? AND relkind = 'r' AND relname LIKE '%.%' AND has_schema_privilege(n.oid, 'CREATE')
	AND NOT coalesce((SELECT has_schema_privilege(oid, 'CREATE') FROM pg_namespace WHERE nspname = ?),
		has_database_privilege(current_database(), 'CREATE')) LIMIT 1`

// locate updates the result of placeOf for a name. isShadowing is true if both the dotted table and
// the chosen table exist.
func (c *conn) locate(ctx context.Context, name string) (isShadowing bool, err error) {
	schema, table, ok := c.splitName(name)
	if !ok {
		return false, nil
	}
	rows, err := c.Query(ctx, placesSQL, c.settings.Schema, name, schema, table)
	if err != nil {
		return false, err
	}
	hasDotted, hasSchema, hasChosen := rows[0][0] == "t", rows[0][1] == "t", rows[0][2] == "t"
	isDotted := hasDotted
	if isNew := !hasDotted && !hasChosen; isNew && checkName(name) == nil {
		if rows, err = c.Query(ctx, confinedSQL, c.settings.Schema, schema); err != nil {
			return false, err
		}
		isDotted = len(rows) > 0
	}
	setMember(&c.choice.dotted, name, isDotted)
	setMember(&c.choice.schemas, schema, hasSchema)
	return hasDotted && hasChosen, nil
}

func setMember(set *sync.Map, name string, isMember bool) {
	if isMember {
		set.Store(name, true)
	} else {
		set.Delete(name)
	}
}

// findRelation returns one column of pg_class for a table, or "" if the table does not exist.
func (c *conn) findRelation(ctx context.Context, name, column string) (string, error) {
	if _, err := c.locate(ctx, name); err != nil {
		return "", err
	}
	schema, table := c.placeOf(name)
	found, err := c.Query(ctx, `SELECT c.`+column+` FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE n.nspname = ? AND c.relname = ?`, schema, table)
	return strings.Join(slices.Concat(found...), ""), err
}

// createSchemaSQL returns the statement that must precede the one which creates a table, or "". It
// omits a schema that is known to exist, because even IF NOT EXISTS needs the CREATE privilege.
func (d *dialect) createSchemaSQL(name string) string {
	schema, _ := d.placeOf(name)
	if schema == d.settings.Schema {
		return ""
	}
	if _, exists := d.choice.schemas.Load(schema); exists {
		return ""
	}
	return "CREATE SCHEMA IF NOT EXISTS " + quote(schema) + "; "
}

// Shadowed implements [tablename.Shadower].
func (c *conn) Shadowed(ctx context.Context, name string) (other, advice string, err error) {
	if isShadowing, err := c.locate(ctx, name); !isShadowing {
		return "", "", err
	}
	schema, table, _ := c.splitName(name)
	other = quote(schema) + "." + quote(table)
	return other, "An earlier version created " + c.Qualify(name) + ", so it stays in use. To switch, pause the sink, " +
		"move the rows to " + other + ", drop the old table, and resume the sink", nil
}

var _ tablename.Shadower = (*conn)(nil)
