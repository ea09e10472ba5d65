package mysql

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/sinks/sqlsink"
)

var _ sqlsink.Fingerprinter = (*conn)(nil)

// maxTablesPerQuery bounds the tables that one statement locks or examines.
const maxTablesPerQuery = 250

// DescribeWithFingerprint implements [sqlsink.Fingerprinter].
func (c *conn) DescribeWithFingerprint(ctx context.Context, name string) (*sqlsink.Stored, string, error) {
	if exists, err := c.lockDefinition(ctx, name); !exists {
		return nil, "", err
	}
	fingerprints, err := c.readFingerprints(ctx, []string{name})
	if err != nil {
		return nil, "", err
	}
	stored, err := c.readDefinition(ctx, name)
	return stored, fingerprints[0], err
}

// Fingerprints implements [sqlsink.Fingerprinter]. A query locks the definitions of its tables
// until the transaction ends, even if it reads no rows.
func (c *conn) Fingerprints(ctx context.Context, tables []string) (all []string, err error) {
	for names := range slices.Chunk(tables, maxTablesPerQuery) {
		reads := make([]string, len(names))
		for i, name := range names {
			reads[i] = "SELECT 1 FROM " + quote(name) + " WHERE FALSE"
		}
		if _, err := c.Query(ctx, strings.Join(reads, " UNION ALL ")); err != nil {
			return nil, err
		}
		fingerprints, err := c.readFingerprints(ctx, names)
		if err != nil {
			return nil, err
		}
		all = append(all, fingerprints...)
	}
	return all, nil
}

var _ sqlsink.DurabilityChecker = (*conn)(nil)

// AreDurable implements [sqlsink.DurabilityChecker]. It accepts only InnoDB, and leaves other engines
// to Describe.
func (c *conn) AreDurable(ctx context.Context, tables []string) (bool, error) {
	args := make([]any, len(tables))
	for i, table := range tables {
		args[i] = table
	}
	found, err := c.Query(ctx, `SELECT table_name FROM information_schema.TABLES
		WHERE table_schema = DATABASE() AND engine = 'InnoDB' AND table_name IN (?`+strings.Repeat(", ?", len(tables)-1)+`)`, args...)
	names := slices.Concat(found...)
	isMissing := func(table string) bool { return !slices.Contains(names, table) }
	return err == nil && !slices.ContainsFunc(tables, isMissing), err
}

// readFingerprints examines locked tables. The fingerprints are empty if the server refuses that.
func (c *conn) readFingerprints(ctx context.Context, names []string) ([]string, error) {
	read := c.catalogFacts
	if !strings.Contains(c.settings.Table, "{") {
		read = c.fixedTableFacts
	}
	fingerprints := make([]string, len(names))
	facts, err := read(ctx, names)
	if err != nil {
		return fingerprints, unlessRefused(err)
	}
	for i, name := range names {
		referred, err := c.isReferred(ctx, name)
		if err != nil {
			return nil, err
		}
		if own := factsOf(facts, name); own != nil {
			sum := sha256.Sum256(fmt.Appendf(nil, "%t %q", referred, slices.Sorted(slices.Values(own))))
			fingerprints[i] = string(sum[:])
		}
	}
	return fingerprints, nil
}

// factsOf finds the facts of a table, whose name the server may report in another case.
func factsOf(facts map[string][]string, name string) []string {
	if own, found := facts[name]; found {
		return own
	}
	var own []string
	for other, texts := range facts {
		if strings.EqualFold(other, name) {
			own = append(own, texts...)
		}
	}
	return own
}

var nextID = regexp.MustCompile(`(?m)^(\) ENGINE=\w+) AUTO_INCREMENT=\d+`)

// fixedTableFacts is catalogFacts for the only table of a sink, for which it is much cheaper.
func (c *conn) fixedTableFacts(ctx context.Context, names []string) (map[string][]string, error) {
	facts := map[string][]string{}
	for _, name := range names {
		made, err := c.Query(ctx, "SHOW CREATE TABLE "+quote(name))
		if err != nil || len(made) == 0 {
			return nil, err
		}
		triggers, err := c.Query(ctx, `SELECT 1 FROM information_schema.TRIGGERS
			WHERE event_object_schema = DATABASE() AND event_object_table = ?`, name)
		if err != nil {
			return nil, err
		}
		facts[name] = []string{nextID.ReplaceAllString(made[0][1], "$1"), fmt.Sprint(len(triggers) > 0)}
	}
	return facts, nil
}

// catalogView selects facts from one table of information_schema.
type catalogView struct {
	name, schemaColumn, tableColumn string
	// columns are separated by spaces. filter is empty, or begins with AND.
	columns, filter string
}

// catalogViews covers what readDefinition reads, except for isReferred and the column attributes
// that only SHOW CREATE TABLE reports. An ALTER reads those again, so only printed advice can be stale.
func (c *conn) catalogViews() []catalogView {
	const ofColumn = "ordinal_position column_name column_type collation_name is_nullable column_default extra generation_expression column_comment"
	views := []catalogView{
		{"TABLES", "table_schema", "table_name", "engine", ""},
		{"COLUMNS", "table_schema", "table_name", ofColumn, ""},
		{"STATISTICS", "table_schema", "table_name", "index_name seq_in_index column_name sub_part", "AND non_unique = 0"},
		{"TRIGGERS", "event_object_schema", "event_object_table", "trigger_name", ""},
		{"KEY_COLUMN_USAGE", "table_schema", "table_name", "referenced_table_name", "AND referenced_table_name IS NOT NULL"},
	}
	if strings.Contains(c.version, "MariaDB") { // its JSON is a LONGTEXT with a check
		views = append(views, catalogView{"CHECK_CONSTRAINTS", "constraint_schema", "table_name", "check_clause", ""})
	}
	return views
}

// catalogFacts returns texts that describe each table, in one query. The texts are unordered.
func (c *conn) catalogFacts(ctx context.Context, names []string) (map[string][]string, error) {
	var selects []string
	var args []any
	for _, view := range c.catalogViews() {
		// The columns have collations that cannot be mixed.
		fact := "'" + view.name + "'"
		for column := range strings.FieldsSeq(view.columns) {
			fact += ", QUOTE(CAST(" + column + " AS BINARY))"
		}
		selects = append(selects, fmt.Sprintf("SELECT CAST(%[1]s AS BINARY), CONCAT(%s) FROM information_schema.%s WHERE %s = DATABASE() AND %[1]s IN (?%[5]s) %s",
			view.tableColumn, fact, view.name, view.schemaColumn, strings.Repeat(", ?", len(names)-1), view.filter))
		for _, name := range names {
			args = append(args, name)
		}
	}
	rows, err := c.Query(ctx, strings.Join(selects, " UNION ALL "), args...)
	facts := map[string][]string{}
	for _, row := range rows {
		facts[row[0]] = append(facts[row[0]], row[1])
	}
	return facts, err
}
