package postgres

import (
	"context"
	"crypto/sha256"
	"strings"

	"forebay/sinks/sqlsink"
)

var _ sqlsink.Fingerprinter = (*conn)(nil)

// fingerprintSQL returns one text for each of the tables $oids, in their order. The text must cover
// everything that describeSQL and replicaSQL read. A catalog row's xmin stands for all of its columns, so
// only three kinds of facts are spelled out: those that VACUUM updates in place, the names and
// privileges of other objects, and the types, on which the binary format of COPY depends.
//
// The query is planned for every batch, so it uses no joins. Objects below OID 10000 are built in.
const fingerprintSQL = `SELECT ROW(
	ARRAY(SELECT (a.attnum, a.xmin, a.atttypid, a.atttypmod,
		CASE WHEN a.atttypid >= 10000 THEN (SELECT concat_ws(' ', xmin, format_type(oid, -1), format_type(typbasetype, -1),
			pg_get_expr(typdefaultbin, 0)) FROM pg_type WHERE oid = a.atttypid) END,
		CASE WHEN a.attcollation >= 10000 THEN pg_identify_object('pg_collation'::regclass, a.attcollation, 0) END,
		CASE WHEN a.attidentity <> '' AND NOT a.attisdropped THEN (SELECT s FROM pg_get_serial_sequence(t.id::regclass::text, a.attname) s
			WHERE has_sequence_privilege(s, 'USAGE')) END)
		FROM pg_attribute a WHERE a.attrelid = t.id AND a.attnum > 0),
	ARRAY(SELECT (adnum, pg_get_expr(adbin, adrelid)) FROM pg_attrdef WHERE adrelid = t.id),
	ARRAY(SELECT (objsubid, xmin) FROM pg_description WHERE objoid = t.id AND classoid = 'pg_class'::regclass),
	ARRAY(SELECT (member,
		(SELECT concat_ws(' ', xmin, relhastriggers, relhasrules) FROM pg_class WHERE oid = member),
		ARRAY(SELECT (oid, tgenabled) FROM pg_trigger WHERE tgrelid = member), $rules
		ARRAY(SELECT concat_ws(' ', indexrelid::regclass, xmin, indisvalid,
			ARRAY(SELECT pg_identify_object('pg_collation'::regclass, c, 0) FROM unnest(indcollation) c WHERE c >= 10000))
			FROM pg_index WHERE indrelid = member AND (indisunique OR indisexclusion)))
		FROM unnest(ARRAY(SELECT relid::oid FROM pg_partition_tree(t.id)) || t.id) member))
FROM unnest($oids) t(id)`

// Fingerprints implements [sqlsink.Fingerprinter] in one round trip. It does not wait for locks,
// because the error of a timeout would not name the table.
func (c *conn) Fingerprints(ctx context.Context, tables []string) ([]string, error) {
	identifiers := make([]string, len(tables))
	for i, table := range tables {
		identifiers[i] = c.Qualify(table)
	}
	lock := "LOCK TABLE ONLY " + strings.Join(identifiers, ", ONLY ") + " IN ROW EXCLUSIVE MODE NOWAIT; "
	results, err := c.run(ctx, lock+c.fingerprintQuery(identifiers...))
	if err != nil {
		return nil, err
	}
	return fingerprintsOf(results[1]), nil
}

func (d *dialect) fingerprintQuery(identifiers ...string) string {
	literals := make([]string, len(identifiers))
	for i, identifier := range identifiers {
		literals[i] = literal(identifier)
	}
	rules := ""
	if d.settings.Replica {
		rules = "ARRAY(SELECT (oid, ev_enabled) FROM pg_rewrite WHERE ev_class = member),"
	}
	return strings.NewReplacer("$rules", rules, "$oids", "ARRAY["+strings.Join(literals, ", ")+"]::regclass[]::oid[]").Replace(fingerprintSQL)
}

// fingerprintsOf shortens the rows of fingerprintSQL, which grow with a table's partitions.
func fingerprintsOf(rows [][]string) []string {
	fingerprints := make([]string, len(rows))
	for i, row := range rows {
		sum := sha256.Sum256([]byte(row[0]))
		fingerprints[i] = string(sum[:])
	}
	return fingerprints
}
