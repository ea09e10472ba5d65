package postgres

import (
	"cmp"
	"strings"

	"forebay/sinks/sqlsink"
)

var _ sqlsink.Granter = (*dialect)(nil)

// Admit implements [sqlsink.Granter].
func (d *dialect) Admit(user string) (grantee string, first sqlsink.Script, err error) {
	config, err := d.settings.connConfig(d.env)
	if err != nil {
		return "", nil, err
	}
	grantee = quote(cmp.Or(user, config.User))
	database, schema := quote(cmp.Or(config.Database, config.User)), quote(d.settings.Schema)
	first = sqlsink.Script{{
		Comment: "Run this script as an administrator in database " + database + ". The role " + grantee + " must already exist.\n" +
			"TEMPORARY is needed because upserts, column defaults and some types use a temporary table.",
		SQL: "GRANT CONNECT, TEMPORARY ON DATABASE " + database + " TO " + grantee,
	}}
	if d.settings.Schema != defaultSchema {
		first = append(first, sqlsink.Statement{SQL: "CREATE SCHEMA IF NOT EXISTS " + schema})
	}
	return grantee, append(first, sqlsink.Statement{SQL: "GRANT USAGE ON SCHEMA " + schema + " TO " + grantee}), nil
}

// GrantBeyondRows implements [sqlsink.Granter]. Only the server knows a table's sequences.
func (d *dialect) GrantBeyondRows(table, grantee string) sqlsink.Script {
	body := `
DECLARE t regclass := ` + literal(d.Qualify(table)) + `; s regclass;
BEGIN
  FOR s IN SELECT oid FROM pg_class WHERE relkind = 'S' AND oid IN (
    SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refobjid = t
    UNION SELECT refobjid FROM pg_depend JOIN pg_attrdef a ON a.oid = objid
      WHERE classid = 'pg_attrdef'::regclass AND adrelid = t)
  LOOP
    EXECUTE format('GRANT USAGE ON SEQUENCE %s TO %s', s, ` + literal(grantee) + `);
  END LOOP;
END `
	block := "$$" + body + "$$"
	if strings.Contains(body, "$$") {
		block = literal(body)
	}
	script := sqlsink.Script{{Comment: "Grant access to any sequences that the table's IDs and column defaults use.", SQL: "DO " + block}}
	if schema, _ := d.placeOf(table); schema != d.settings.Schema {
		script = append(script, sqlsink.Statement{SQL: "GRANT USAGE ON SCHEMA " + quote(schema) + " TO " + grantee})
	}
	if d.settings.AddColumns {
		script = append(script, sqlsink.Statement{
			Comment: "addColumns requires ownership, because only the owner can alter a table.\nNote that the owner can also drop the table.",
			SQL:     "ALTER TABLE " + d.Qualify(table) + " OWNER TO " + grantee,
		})
	}
	return script
}
