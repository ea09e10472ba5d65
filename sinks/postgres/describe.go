package postgres

import (
	"context"
	"slices"
	"strings"

	"forebay/sinks/sqlsink"
)

// describeSQL reads a table's columns, its unique indexes, the traits of the table and its
// partitions, their triggers, and detail.indexed. A domain counts as its base. Anything that is
// added here must also be added to fingerprintSQL.
const describeSQL = `SELECT a.attname, format_type(b.id, b.modifier), format_type(b.id, -1), NOT (a.attnotnull OR t.typnotnull),
	a.attgenerated <> '', a.attidentity, t.typtype = 'd', CASE
	WHEN a.attidentity = '' THEN coalesce(pg_get_expr(d.adbin, d.adrelid), pg_get_expr(t.typdefaultbin, 0))
	ELSE (SELECT format('nextval(%L)', s) FROM pg_get_serial_sequence(a.attrelid::regclass::text, a.attname) s
		WHERE has_sequence_privilege(s, 'USAGE')) END, col_description(a.attrelid, a.attnum),
	` + attributesSQL + `
FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
	LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum, LATERAL (SELECT
	CASE t.typtype WHEN 'd' THEN t.typbasetype ELSE t.oid END AS id,
	CASE t.typtype WHEN 'd' THEN t.typtypmod ELSE a.atttypmod END AS modifier) b
WHERE a.attrelid = $oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum;
SELECT (SELECT relname FROM pg_class WHERE oid = i.indexrelid),
	i.indrelid = $oid AND i.indisunique AND i.indimmediate AND i.indisvalid AND i.indpred IS NULL,
	(SELECT attname FROM pg_attribute WHERE attrelid = i.indrelid AND attnum = i.indkey[k] AND attgenerated = ''),
	i.indrelid = $oid AND i.indisprimary, k,
	(SELECT format('%s.%I', collnamespace::regnamespace, collname) FROM pg_collation WHERE oid = i.indcollation[k] AND NOT collisdeterministic),
	(SELECT opcintype IN ('bpchar'::regtype, to_regtype('citext')) FROM pg_opclass WHERE oid = i.indclass[k])
FROM pg_index i, generate_series(0, i.indnkeyatts - 1) k
WHERE i.indrelid = ANY ($tree) AND (i.indisunique OR i.indisexclusion) ORDER BY i.indexrelid, k;
SELECT bool_or(relpersistence <> 'p' OR relkind = 'f'), bool_or(relhastriggers OR relhasrules),
	bool_or(relrowsecurity OR relhasrules), bool_or(relhasrules), bool_or(relchecks > 0 OR relrowsecurity)
FROM pg_class WHERE oid = ANY ($tree);
SELECT bool_or(NOT g.tgisinternal), bool_or(k.conrelid = g.tgrelid), bool_or(k.confrelid = g.tgrelid)
FROM pg_trigger g LEFT JOIN pg_constraint k ON k.oid = g.tgconstraint AND k.contype = 'f' WHERE g.tgrelid = ANY ($tree);
SELECT DISTINCT unnest(ARRAY(SELECT CASE a.attgenerated WHEN '' THEN a.attname END FROM pg_attribute a
	WHERE a.attrelid = i.indrelid AND a.attnum > 0 AND (a.attnum = ANY (i.indkey)
		OR (num_nonnulls(i.indexprs, i.indpred) > 0 AND concat(i.indexprs, i.indpred) ~ (':varattno (0|' || a.attnum || ') ')))))
FROM pg_index i WHERE i.indrelid = ANY ($tree) AND (i.indisunique OR i.indisexclusion)`

// detail is the [sqlsink.Stored.Detail] of a table.
type detail struct {
	// noCopy is true for a table that COPY refuses, or whose rules it would ignore.
	noCopy bool
	// triggers is true if the table has rules, or triggers beside those of its constraints.
	triggers bool
	// needsReplicaRole is true if replica is set, and the role changes which triggers and rules fire.
	needsReplicaRole bool
	// partitioned is true for a table that has partitions instead of rows.
	partitioned bool
	// checks is true if it has CHECK constraints or row security.
	checks bool
	// cyclic is true if foreign keys lead both to and from the table. Deleting one of its rows may
	// then affect another.
	cyclic  bool
	columns map[string]columnDetail
	// indexed names the columns that unique indexes read, also in expressions and conditions. ""
	// stands for a generated one.
	indexed []string
	// collations has the nondeterministic collation by which a unique index compares a column.
	collations map[indexPart]string
}

type indexPart struct{ index, column string }

type columnDetail struct {
	// defaultSQL computes the column's default. hidden is true if only the server can do that: in
	// a view, or without a right to the sequence of an identity.
	defaultSQL string
	hidden     bool
	// id is true for a generated id. always is true if no UPDATE may set it.
	id, always bool
	domain     bool
	// required is true for NOT NULL without a default.
	required   bool
	attributes attributes
}

func detailOf(t *sqlsink.Table) *detail { return t.Stored.Detail.(*detail) }

func (c *conn) Describe(ctx context.Context, name string) (*sqlsink.Stored, error) {
	// Outside Begin, the server would spend far longer compiling the queries than running them.
	stored, _, err := c.describeAfter(ctx, name, func(...string) string { return "SET LOCAL jit = off" })
	return stored, err
}

// DescribeWithFingerprint implements [sqlsink.Fingerprinter].
func (c *conn) DescribeWithFingerprint(ctx context.Context, name string) (*sqlsink.Stored, string, error) {
	stored, rows, err := c.describeAfter(ctx, name, c.fingerprintQuery)
	if len(rows) == 0 {
		return stored, "", err
	}
	return stored, fingerprintsOf(rows)[0], nil
}

var _ sqlsink.DurabilityChecker = (*conn)(nil)

// AreDurable implements [sqlsink.DurabilityChecker]. It accepts only ordinary logged tables, and leaves
// views and partitioned tables to Describe.
func (c *conn) AreDurable(ctx context.Context, tables []string) (bool, error) {
	args := []any{c.settings.Schema}
	for _, table := range tables {
		args = append(args, table)
	}
	found, err := c.Query(ctx, `SELECT 1 FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = ?)
		AND relkind = 'r' AND relpersistence = 'p' AND relname IN (?`+strings.Repeat(", ?", len(tables)-1)+`)`, args...)
	return err == nil && len(found) == len(tables), err
}

// describeAfter locks a table against changes of its definition, runs the statement that first
// returns for the table's identifier, and then reads the definition. It also returns the rows of
// that statement.
func (c *conn) describeAfter(ctx context.Context, name string, first func(...string) string) (*sqlsink.Stored, [][]string, error) {
	kind, err := c.findRelation(ctx, name, "relkind")
	if kind == "" {
		return nil, nil, err
	}
	if !strings.Contains("rpv", kind) {
		const unfit = "the name refers to a foreign table, an index or a similar object instead of a table in this database"
		return &sqlsink.Stored{Name: name, Unfit: unfit}, nil, nil
	}
	oid := literal(c.Qualify(name)) + "::regclass::oid"
	tree := "ARRAY(SELECT relid::oid FROM pg_partition_tree(" + oid + ")) || " + oid
	queries := describeSQL
	if c.settings.Replica {
		queries += replicaSQL
	}
	results, err := c.run(ctx, "LOCK TABLE ONLY "+c.Qualify(name)+" IN ROW EXCLUSIVE MODE; "+first(c.Qualify(name))+"; "+
		strings.NewReplacer("$oid", oid, "$tree", tree).Replace(queries))
	if err != nil {
		return nil, nil, err
	}
	stored := storedOf(name, kind == "v", results[2:])
	if d, ok := stored.Detail.(*detail); ok {
		d.partitioned = kind == "p"
	}
	if c.settings.Replica {
		describeAsReplica(stored, kind == "v", results[len(results)-1][0])
	}
	return stored, results[1], nil
}

// storedOf builds a definition from the results of describeSQL.
func storedOf(name string, view bool, results [][][]string) *sqlsink.Stored {
	stored := &sqlsink.Stored{Name: name}
	columns, indexes, traits, links, indexed := results[0], results[1], results[2][0], results[3][0], results[4]
	if traits[0] == "t" {
		stored.Unfit = "the table or one of its partitions is unlogged or foreign, so a crash could lose rows that the ledger records as delivered: " +
			"use ALTER TABLE … SET LOGGED"
	}
	refers, referred := links[1] == "t", links[2] == "t"
	d := &detail{noCopy: traits[2] == "t", triggers: traits[3] == "t" || links[0] == "t", cyclic: refers && referred, checks: traits[4] == "t"}
	stored.Detail, stored.Triggers, stored.OnlyRefers = d, traits[1] == "t", !d.triggers && !referred
	stored.Unique, d.collations = indexesOf(indexes)
	d.indexed = slices.Concat(indexed...)
	stored.Columns, d.columns = columnsOf(columns, stored.Unique, view)
	return stored
}

func indexesOf(rows [][]string) (all []sqlsink.Index, collations map[indexPart]string) {
	collations = map[indexPart]string{}
	for _, row := range rows {
		if row[4] == "0" {
			all = append(all, sqlsink.Index{Name: row[0], Whole: row[1] == "t", Primary: row[3] == "t", Bytewise: true})
		}
		index, column, collation, looseType := &all[len(all)-1], row[2], row[5], row[6] == "t"
		index.Columns = append(index.Columns, column)
		index.Bytewise = index.Bytewise && collation == "" && !looseType
		if collation != "" {
			collations[indexPart{index.Name, column}] = collation
		}
	}
	return all, collations
}

// collateKey returns the clause that makes a value of a key column compare as it does in the key's
// index, or "". The index may have another collation than its column.
func collateKey(t *sqlsink.Table, c *sqlsink.Column) string {
	for _, x := range t.Stored.Unique {
		if collation := detailOf(t).collations[indexPart{x.Name, c.Name}]; c.Key && collation != "" && x.IsKeyOf(t) {
			return " COLLATE " + collation
		}
	}
	return ""
}

func columnsOf(rows [][]string, unique []sqlsink.Index, view bool) (all []sqlsink.StoredColumn, details map[string]columnDetail) {
	details = map[string]columnDetail{}
	for _, row := range rows {
		typ := typeOf(row[1])
		if typ.Class == sqlsink.Other { // a cast to a type with a length would cut the value
			typ.SQL = row[2]
		}
		c := sqlsink.StoredColumn{Name: row[0], Type: typ, Nullable: row[3] == "t", Computed: row[4] == "t", Comment: row[8], FullType: row[1]}
		identity, sql := row[5], row[7]
		c.HasDefault = !c.Computed && (view || identity != "" || sql != "")
		identifies := typ.Base == "uuid" || slices.ContainsFunc(unique, func(x sqlsink.Index) bool {
			return slices.Equal(x.Columns, []string{c.Name})
		})
		details[c.Name] = columnDetail{
			defaultSQL: sql, hidden: c.HasDefault && (view || sql == ""), always: identity == "a", domain: row[6] == "t",
			required: !c.Nullable && !c.HasDefault,
			id:       identity != "" || strings.Contains(sql, "nextval(") || (identifies && strings.Contains(sql, "(")),

			attributes: attributes{collation: row[9], storage: row[10], compression: row[11]},
		}
		all = append(all, c)
	}
	return all, details
}
