package postgres

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/rights"
	"forebay/sinks/sqlsink"
)

var (
	_ rights.Server = (*dialect)(nil)
	_ rights.Asker  = (*conn)(nil)
)

// HostsAndDatabase implements [rights.Server].
func (d *dialect) HostsAndDatabase() (hosts []string, database string) {
	config, err := d.settings.connConfig(d.env)
	if err != nil {
		return nil, ""
	}
	return addressesOf(config), cmp.Or(config.Database, config.User)
}

func addressesOf(config *pgconn.Config) []string {
	hosts := []string{net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port)))}
	for _, fallback := range config.Fallbacks {
		hosts = append(hosts, net.JoinHostPort(fallback.Host, strconv.Itoa(int(fallback.Port))))
	}
	// The driver lists a host twice if it tries it both with and without TLS.
	return slices.Compact(hosts)
}

// databaseSQL gives "" in its last column if the schema is missing.
const databaseSQL = `SELECT current_user, split_part(current_setting('server_version'), ' ', 1), current_setting('transaction_read_only'),
	has_database_privilege(current_database(), 'TEMPORARY'), has_database_privilege(current_database(), 'CREATE'),
	(SELECT has_schema_privilege(oid, 'USAGE') FROM pg_namespace WHERE nspname = ?)`

// CheckDatabase implements [rights.Asker].
func (c *conn) CheckDatabase(ctx context.Context, about preflight.Subject, setup string) bool {
	schema := c.settings.Schema
	rows, err := c.Query(ctx, databaseSQL, schema)
	if err != nil {
		about.Fail(err)
		return false
	}
	user, version, readOnly := rows[0][0], rows[0][1], rows[0][2] == "on"
	temporary, makesSchemas, usage := rows[0][3] == "t", rows[0][4] == "t", rows[0][5]
	about.OKf("connected to PostgreSQL %s as user %q", version, user)
	switch {
	case readOnly:
		about.Failf("is read-only: use the address of the primary")
		return false
	case usage == "" && (!makesSchemas || !c.settings.Create):
		about.Failf("has no schema %q, and the sink is not allowed to create it: correct the schema setting, or %s", schema, setup)
		return false
	case usage == "f":
		about.Failf("missing USAGE privilege on schema %q: %s", schema, setup)
		return false
	case !temporary && c.settings.Mode != sqlsink.Insert:
		about.Failf("missing TEMPORARY privilege, which mode = %q requires: %s", c.settings.Mode, setup)
	case !temporary:
		about.Warnf("missing TEMPORARY privilege, which column defaults and some types require: %s", setup)
	}
	return true
}

// rightSQL asks for one right on a table that exists. It gives "" if only some columns have it.
const rightSQL = `SELECT CASE WHEN r = 'ALTER' THEN pg_has_role(relowner, 'USAGE') WHEN has_table_privilege(oid, r) THEN true
	WHEN r = 'DELETE' THEN false WHEN NOT has_any_column_privilege(oid, r) THEN false END
FROM pg_class, CAST(? AS text) r WHERE oid = CAST(? AS oid)`

// sequencesSQL lists the sequences behind a table's defaults that the user may not use.
const sequencesSQL = `SELECT DISTINCT s.relname FROM pg_attrdef a
	JOIN pg_depend d ON d.classid = 'pg_attrdef'::regclass AND d.objid = a.oid JOIN pg_class s ON s.oid = d.refobjid
WHERE a.adrelid = CAST(? AS oid) AND CASE s.relkind WHEN 'S' THEN NOT has_sequence_privilege(s.oid, 'USAGE, UPDATE') END`

// AskRights implements [rights.Asker].
func (c *conn) AskRights(ctx context.Context, table string, wanted []rights.Right) (rights.Answer, error) {
	oid, err := c.findRelation(ctx, table, "oid")
	if err != nil {
		return rights.Answer{}, err
	}
	schema, _ := c.placeOf(table)
	answer, err := c.askOfSchema(ctx, schema, oid == "" && slices.Contains(wanted, rights.Create))
	if err != nil || oid == "" { // whoever creates a table owns it
		return answer, err
	}
	answer.Exists = true
	for _, right := range wanted {
		if right == rights.Create {
			continue
		}
		rows, err := c.Query(ctx, rightSQL, string(right), oid)
		switch {
		case err != nil:
			return answer, err
		case len(rows) == 0 || rows[0][0] == "":
			answer.Unknown = append(answer.Unknown, right)
		case rows[0][0] == "f":
			answer.Denied = append(answer.Denied, right)
		}
	}
	sequences, err := c.Query(ctx, sequencesSQL, oid)
	answer.Sequences = slices.Concat(sequences...)
	return answer, err
}

// schemaRightsSQL returns NULL for the privileges on a schema that does not exist.
const schemaRightsSQL = `SELECT has_schema_privilege(oid, 'USAGE'), has_schema_privilege(oid, 'CREATE'),
	has_database_privilege(current_database(), 'CREATE') FROM (SELECT (SELECT oid FROM pg_namespace WHERE nspname = ?)) n(oid)`

// askOfSchema checks the privileges on a table's schema. CheckDatabase has already checked that the
// sink can use or create its own schema.
func (c *conn) askOfSchema(ctx context.Context, schema string, creates bool) (answer rights.Answer, _ error) {
	rows, err := c.Query(ctx, schemaRightsSQL, schema)
	if err != nil {
		return answer, err
	}
	usage, create, createSchemas := rows[0][0], rows[0][1], rows[0][2]
	isChosen, on := schema != c.settings.Schema, rights.Right(" on schema "+quote(schema))
	if isChosen && usage == "f" {
		answer.Denied = append(answer.Denied, "USAGE"+on)
	}
	if creates && create == "f" {
		answer.Denied = append(answer.Denied, "CREATE"+on)
	}
	if needsSchema := creates && isChosen && usage == ""; needsSchema && createSchemas == "f" {
		answer.Denied = append(answer.Denied, "CREATE on the database")
	}
	return answer, nil
}
