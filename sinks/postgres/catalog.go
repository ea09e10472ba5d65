package postgres

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks/internal/replica"
)

var _ replica.Source = (*conn)(nil)

// catalog is the [replica.Catalog] of a connection.
type catalog struct{ c *conn }

// Catalog implements [replica.Source].
func (c *conn) Catalog() replica.Catalog { return catalog{c} }

// Names implements [replica.Catalog]. It omits the tables of extensions, such as spatial_ref_sys.
func (k catalog) Names(ctx context.Context) (names []string, _ error) {
	rows, err := k.c.Query(ctx, `SELECT nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' AND nspname <> 'information_schema'
		AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')`)
	for _, row := range rows {
		spellings := []string{row[0] + "." + row[1], row[1]}
		if i := slices.IndexFunc(spellings, func(name string) bool { return k.c.Qualify(name) == quote(row[0])+"."+quote(row[1]) }); i >= 0 {
			names = append(names, spellings[i])
		}
	}
	return names, err
}

// namedSQL begins a query. named has the tables among $names, each with its position n, and tree adds
// their partitions. Unlike to_regclass and pg_partition_tree, it needs neither privileges nor locks.
const namedSQL = `WITH RECURSIVE named AS (SELECT w.n - 1 AS n, c.oid AS id FROM unnest($names) WITH ORDINALITY w(identifier, n)
	JOIN pg_namespace s ON s.nspname = (parse_ident(w.identifier))[1]::name
	JOIN pg_class c ON c.relnamespace = s.oid AND c.relname = (parse_ident(w.identifier))[2]::name AND c.relkind IN ('r', 'p')),
tree AS (SELECT n, id, id AS root FROM named UNION ALL
	SELECT n, inhrelid, root FROM tree JOIN pg_inherits ON inhparent = id JOIN pg_class p ON p.oid = inhrelid AND p.relispartition)
`

// policiesSQL reports whether row security applies, and whether it can hide a row from a DELETE. That
// statement is subject to the policies for both SELECT (r) and DELETE (d).
const policiesSQL = namedSQL + `SELECT n, row_security_active(id), EXISTS (SELECT FROM unnest('{r,d}'::"char"[]) command WHERE (
	SELECT bool_or(polpermissive AND admits) IS NOT TRUE OR bool_or(NOT polpermissive AND NOT admits)
	FROM pg_policy, LATERAL (SELECT CASE WHEN polqual::text LIKE '{CONST %' THEN pg_get_expr(polqual, 0) = 'true' ELSE false END) q(admits)
	WHERE polrelid = id AND polcmd IN ('*', command) AND polqual IS NOT NULL
		AND EXISTS (SELECT FROM unnest(polroles) r WHERE CASE r WHEN 0 THEN true ELSE pg_has_role(r, 'USAGE') END)))
FROM named ORDER BY n`

const constraintsSQL = namedSQL + `SELECT n, kind, name, enabled, bool_or(cascades), current_setting('session_replication_role')
FROM tree JOIN ` + triggersSQL + ` g USING (id) GROUP BY 1, 2, 3, 4 ORDER BY 1, 2, 3, 4`

// uniqueSQL has a row for each column of an index. An index that a partition has inherited appears as
// its parent's, because only that one can be dropped. A parent without unique indexes cannot receive
// upserts, so the indexes of its partitions are not attributed to it.
const uniqueSQL = namedSQL + `SELECT n, x.oid, x.relname, k, CASE WHEN i.indisunique THEN a.attname END, i.indisprimary,
	id = root AND i.indisunique AND i.indimmediate AND i.indisvalid AND i.indpred IS NULL AND a.attgenerated = '',
	EXISTS (SELECT FROM pg_collation WHERE oid = i.indcollation[k] AND NOT collisdeterministic)
		OR EXISTS (SELECT FROM pg_opclass JOIN pg_type t ON t.oid = opcintype WHERE pg_opclass.oid = i.indclass[k] AND typname = 'citext')
FROM tree JOIN pg_index i ON i.indrelid = id JOIN pg_class x ON x.oid = coalesce(pg_partition_root(i.indexrelid), i.indexrelid)
	CROSS JOIN generate_series(0, i.indnkeyatts - 1) k LEFT JOIN pg_attribute a ON a.attrelid = id AND a.attnum = i.indkey[k]
WHERE (i.indisunique OR i.indisexclusion)
	AND (id = root OR (x.oid = i.indexrelid AND EXISTS (SELECT FROM pg_index WHERE indrelid = root AND indisunique)))
ORDER BY n, x.relname, x.oid, k`

// partitionsSQL pairs the positions of the named tables with those of their named partitions.
const partitionsSQL = namedSQL + `SELECT tree.n, named.n FROM tree JOIN named USING (id) WHERE id <> root ORDER BY 1, 2`

// ask runs queries that may use namedSQL, in one transaction. They spell all names with their schema.
func (k catalog) ask(ctx context.Context, names []string, queries ...string) ([][][]string, error) {
	literals := make([]string, len(names))
	for i, name := range names {
		literals[i] = literal(k.c.Qualify(name))
	}
	sql := strings.ReplaceAll(strings.Join(queries, ";\n"), "$names", "ARRAY["+strings.Join(literals, ", ")+"]::text[]")
	results, err := k.c.run(ctx, `SELECT set_config('jit', 'off', true), set_config('search_path', 'pg_catalog', true); `+sql)
	if err != nil {
		return nil, err
	}
	return results[1:], nil
}

// Inspect implements [replica.Catalog].
func (k catalog) Inspect(ctx context.Context, names []string) ([]replica.Table, error) {
	results, err := k.ask(ctx, names, policiesSQL, constraintsSQL, uniqueSQL, partitionsSQL)
	if err != nil {
		return nil, err
	}
	tables := make([]replica.Table, len(results[0]))
	byPosition := map[string]*replica.Table{}
	for i, row := range results[0] {
		n, _ := strconv.Atoi(row[0])
		tables[i] = replica.Table{Name: names[n], HasRowSecurity: row[1] == "t", FiltersDeletes: row[1] == "t" && row[2] == "t"}
		byPosition[row[0]] = &tables[i]
	}
	for _, row := range results[1] {
		if t := byPosition[row[0]]; t != nil { // otherwise it was created between the queries
			t.Constraints = append(t.Constraints, k.constraintOf(row))
		}
	}
	for _, row := range results[2] {
		if t := byPosition[row[0]]; t != nil {
			addIndexColumn(t, row)
		}
	}
	for _, row := range results[3] {
		if t, partition := byPosition[row[0]], byPosition[row[1]]; t != nil && partition != nil {
			t.Partitions = append(t.Partitions, partition.Name)
		}
	}
	return tables, k.checkRole(ctx, tables)
}

// constraintOf converts a row of constraintsSQL.
func (k catalog) constraintOf(row []string) replica.Constraint {
	kind, found := map[string]replica.Kind{"f": replica.ForeignKey, "t": replica.Trigger, "r": replica.Rule}[row[1]]
	if !found {
		return replica.Constraint{Kind: replica.Deferrable, Name: row[2]}
	}
	c := replica.Constraint{Kind: kind, Name: row[2], Cascades: row[4] == "t"}
	enabled, isReplicaByDefault := row[3], row[5] == "replica"
	firesInReplica := enabled == "R" && (k.c.settings.Replica || isReplicaByDefault)
	if enabled == "A" || firesInReplica {
		c.State = replica.Forced
	} else if enabled == "O" && !isReplicaByDefault {
		c.State = replica.Switchable
	}
	return c
}

// addIndexColumn adds a row of uniqueSQL to a table.
func addIndexColumn(t *replica.Table, row []string) {
	if row[3] == "0" {
		t.Unique = append(t.Unique, replica.Index{ID: row[1], Name: row[2], Primary: row[5] == "t", CanBeKey: true})
	}
	x := &t.Unique[len(t.Unique)-1]
	x.Columns, x.CanBeKey = append(x.Columns, row[4]), x.CanBeKey && row[6] == "t"
	if row[7] == "t" {
		x.Loose = append(x.Loose, row[4])
	}
}

// checkRole sets LacksPrivilege. It tries to set the role, because hosted servers grant the privilege in
// ways that the catalog does not show.
func (k catalog) checkRole(ctx context.Context, tables []replica.Table) error {
	needsRole := func(t replica.Table) bool {
		return slices.ContainsFunc(t.Constraints, func(c replica.Constraint) bool { return c.State == replica.Switchable })
	}
	if !k.c.settings.Replica || !slices.ContainsFunc(tables, needsRole) {
		return nil
	}
	if err := k.c.Exec(ctx, replicaRoleSQL); stateOf(err) != stateNoPrivilege {
		return err
	}
	for i := range tables {
		tables[i].LacksPrivilege = needsRole(tables[i])
	}
	return nil
}
