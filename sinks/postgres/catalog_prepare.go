package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/internal/replica"
)

// dependentKeysSQL lists the foreign keys that need one of the indexes $indexes, or its part in a partition.
const dependentKeysSQL = `SELECT conrelid::regclass, quote_ident(conname), pg_get_constraintdef(oid), quote_literal(obj_description(oid, 'pg_constraint'))
FROM pg_constraint WHERE contype = 'f' AND conparentid = 0 AND coalesce(pg_partition_root(conindid), conindid) = ANY ($indexes) ORDER BY 1, 2`

// definitionsSQL returns what follows USING in each index's definition, and the statements that restore
// the properties which a definition lacks.
const definitionsSQL = `SELECT i.indrelid::regclass, i.indexrelid::regclass, quote_ident(x.relname),
	substr(pg_get_indexdef(x.oid), length(format('CREATE %sINDEX %I ON %s%s USING ', CASE WHEN i.indisunique THEN 'UNIQUE ' END,
		x.relname, CASE x.relkind WHEN 'I' THEN 'ONLY ' END, i.indrelid::regclass)) + 1),
	pg_get_constraintdef(k.oid), concat(
		CASE WHEN i.indisreplident THEN format(E'\nALTER TABLE %s REPLICA IDENTITY USING INDEX %I;', i.indrelid::regclass, x.relname) END,
		CASE WHEN i.indisclustered THEN format(E'\nALTER TABLE %s CLUSTER ON %I;', i.indrelid::regclass, x.relname) END,
		format(E'\nCOMMENT ON INDEX %s IS ', i.indexrelid::regclass) || quote_literal(obj_description(x.oid, 'pg_class')) || ';',
		format(E'\nCOMMENT ON CONSTRAINT %I ON %s IS ', x.relname, i.indrelid::regclass) || quote_literal(obj_description(k.oid, 'pg_constraint')) || ';')
FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid LEFT JOIN pg_constraint k ON k.conindid = x.oid AND k.contype IN ('u', 'x')
WHERE x.oid = ANY ($indexes) ORDER BY i.indrelid::regclass::text, x.relname`

// advanceSQL generates a statement for each column that a sequence fills. No statement moves its sequence
// backward, because several tables may share it.
const advanceSQL = namedSQL + `SELECT format('SELECT setval(%1$L, %2$s(%3$I)::bigint) FROM %4$s HAVING %2$s(%3$I) %5$s (SELECT last_value FROM %1$s)',
	q.seqrelid::regclass, CASE WHEN q.seqincrement > 0 THEN 'max' ELSE 'min' END, a.attname, id::regclass, CASE WHEN q.seqincrement > 0 THEN '>=' ELSE '<=' END)
FROM named JOIN pg_attribute a ON a.attrelid = id JOIN pg_type t ON t.oid = a.atttypid AND t.typcategory = 'N'
	CROSS JOIN LATERAL (SELECT objid FROM pg_depend
		WHERE classid = 'pg_class'::regclass AND refclassid = classid AND refobjid = id AND refobjsubid = a.attnum AND deptype = 'i'
		UNION SELECT refobjid FROM pg_attrdef d JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = d.oid
		WHERE adrelid = id AND adnum = a.attnum AND refclassid = 'pg_class'::regclass AND pg_get_expr(adbin, adrelid) LIKE 'nextval(%') s(sequence)
	JOIN pg_sequence q ON q.seqrelid = s.sequence
WHERE id NOT IN (SELECT id FROM tree WHERE id <> root) ORDER BY n, a.attnum`

// ownersSQL generates the statements that return tables to their present owners.
const ownersSQL = namedSQL + `SELECT format('ALTER TABLE %s OWNER TO %s;', id::regclass, relowner::regrole)
FROM named JOIN pg_class c ON c.oid = id WHERE NOT pg_has_role(relowner, 'USAGE') ORDER BY n`

const userSQL = `SELECT current_user, current_setting('server_version_num')::int >= 150000`

// Prepare implements [replica.Catalog].
func (k catalog) Prepare(ctx context.Context, tables []replica.Obstacles) (p replica.Preparation, _ error) {
	var names, ids []string
	for _, o := range tables {
		names = append(names, o.Table.Name)
		for _, x := range o.Indexes {
			ids = append(ids, x.ID)
		}
	}
	ofIndexes := strings.NewReplacer("$indexes", "'{"+strings.Join(ids, ",")+"}'::oid[]").Replace
	results, err := k.ask(ctx, names, userSQL, ofIndexes(dependentKeysSQL), ofIndexes(definitionsSQL), advanceSQL, ownersSQL)
	if err != nil {
		return p, err
	}
	user, hasParameterGrants := results[0][0][0], results[0][0][1] == "t"
	p = replica.Preparation{User: user, Begin: []string{"BEGIN"}, End: []string{"COMMIT"}, Advance: slices.Concat(results[3]...)}
	for _, row := range results[1] {
		p.Changes = append(p.Changes, dropForeignKey(row))
	}
	for _, row := range results[2] {
		p.Changes = append(p.Changes, demoteIndex(row))
	}
	if slices.ContainsFunc(tables, func(o replica.Obstacles) bool { return o.Table.LacksPrivilege }) {
		p.Changes = append(p.Changes, grantReplicaRole(quote(user), hasParameterGrants))
	}
	if slices.ContainsFunc(tables, func(o replica.Obstacles) bool { return o.BypassesRowSecurity }) {
		p.Changes = append(p.Changes, replica.Change{
			Comment: "Row-level security hides rows from the sink. This exempts its user from the policies of all tables.",
			SQL:     []string{"ALTER ROLE " + quote(user) + " BYPASSRLS"}, Undo: "ALTER ROLE " + quote(user) + " NOBYPASSRLS;",
		})
	}
	if k.c.settings.AddColumns { // GrantBeyondRows then makes the user their owner
		p.Changes = append(p.Changes, changesOfOwners(results[4])...)
	}
	return p, nil
}

func changesOfOwners(rows [][]string) (changes []replica.Change) {
	for _, row := range rows {
		changes = append(changes, replica.Change{Undo: row[0]})
	}
	return changes
}

// dropForeignKey converts a row of dependentKeysSQL.
func dropForeignKey(row []string) replica.Change {
	table, name, definition, comment := row[0], row[1], row[2], row[3]
	change := replica.Change{
		Comment: "This foreign key refers to a unique index that is replaced below.",
		SQL:     []string{"ALTER TABLE " + table + " DROP CONSTRAINT " + name},
		Undo:    "ALTER TABLE " + table + " ADD CONSTRAINT " + name + " " + definition + ";",
	}
	if comment != "" {
		change.Undo += "\nCOMMENT ON CONSTRAINT " + name + " ON " + table + " IS " + comment + ";"
	}
	return change
}

// demoteIndex converts a row of definitionsSQL.
func demoteIndex(row []string) replica.Change {
	table, index, name, method, constraint, properties := row[0], row[1], row[2], row[3], row[4], row[5]
	definition := "INDEX " + name + " ON " + table + " USING " + method
	drop, restore := "DROP INDEX "+index, "CREATE UNIQUE "+definition
	if constraint != "" {
		drop, restore = "ALTER TABLE "+table+" DROP CONSTRAINT "+name, "ALTER TABLE "+table+" ADD CONSTRAINT "+name+" "+constraint
	}
	return replica.Change{
		Comment: fmt.Sprintf("Make %q an ordinary index.", index),
		SQL:     []string{drop, "CREATE " + definition},
		Undo:    "DROP INDEX " + index + ";\n" + restore + ";" + properties,
	}
}

func grantReplicaRole(grantee string, hasParameterGrants bool) replica.Change {
	if !hasParameterGrants {
		return replica.Change{Comment: "replica = true must set session_replication_role, which cannot be granted before PostgreSQL 15.\n" +
			"Give the sink a user of its own, and run: ALTER ROLE name SET session_replication_role = replica"}
	}
	return replica.Change{
		Comment: "replica = true sets this parameter. On a hosted server, you may have to grant the provider's administrative role instead.",
		SQL:     []string{"GRANT SET ON PARAMETER session_replication_role TO " + grantee},
		Undo:    "REVOKE SET ON PARAMETER session_replication_role FROM " + grantee + ";",
	}
}
