package sqlite

import (
	"context"
	"slices"
	"strings"
	"unicode"

	"forebay/sinks/sqlsink"
)

// detail is the Detail of a stored table.
type detail struct {
	strict bool
	// defaults has the SQL for each column's default, by its name in lower case.
	defaults map[string]string
	// rowID is the column that SQLite numbers by itself, or "".
	rowID string
	// collations has the collation by which a unique index compares each of its columns.
	collations map[string][]string
}

func (ses *session) Describe(_ context.Context, name string) (*sqlsink.Stored, error) {
	stored, err := ses.stored(name)
	if err != nil {
		return nil, asMisfit(err) // such as a view whose table is gone
	}
	return stored, nil
}

func (ses *session) stored(name string) (*sqlsink.Stored, error) {
	tables, err := ses.Query(uncancelled(), `SELECT name, (SELECT strict FROM pragma_table_list(t.name)),
			EXISTS (SELECT 1 FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = t.name COLLATE NOCASE)
			OR EXISTS (SELECT 1 FROM pragma_foreign_key_list(t.name)), sql
		FROM sqlite_schema t WHERE type IN ('table', 'view') AND name = ? COLLATE NOCASE`, name)
	if err != nil || len(tables) == 0 {
		return nil, err
	}
	d := &detail{strict: tables[0][1] == "1", defaults: map[string]string{}}
	stored := &sqlsink.Stored{Name: tables[0][0], Triggers: tables[0][2] == "1", Detail: d}
	if stored.Unique, d.collations, err = ses.uniqueIndexes(name); err != nil {
		return nil, err
	}
	// A primary key without an index is the row id.
	indexed := slices.ContainsFunc(stored.Unique, func(x sqlsink.Index) bool { return x.Primary })
	columns, err := ses.Query(uncancelled(), `SELECT name, type, "notnull", dflt_value, pk, hidden
		FROM pragma_table_xinfo(?) WHERE hidden <> 1 ORDER BY cid`, name)
	for _, row := range columns {
		c := sqlsink.StoredColumn{Name: row[0], Type: storedType(row[1], d.strict), Nullable: row[2] == "0", Computed: row[5] != "0"}
		c.Comment = commentIn(tables[0][3], c.Name)
		switch {
		case row[4] != "0" && !indexed:
			c.HasDefault, d.rowID = true, c.Name
			stored.Unique = append(stored.Unique, sqlsink.Index{Name: "rowid", Columns: []string{c.Name}, Whole: true, Primary: true})
		case row[3] != "" && !strings.EqualFold(row[3], "NULL"):
			c.HasDefault, d.defaults[sqlsink.LowerASCII(c.Name)] = true, defaultSQL(row[3])
		}
		stored.Columns = append(stored.Columns, c)
	}
	return stored, err
}

func (ses *session) uniqueIndexes(table string) (all []sqlsink.Index, collations map[string][]string, err error) {
	parts, err := ses.Query(uncancelled(), `SELECT x.name, x.partial, x.origin,
			(SELECT name FROM pragma_table_xinfo(?1) WHERE cid = c.cid AND hidden = 0), c.coll
		FROM pragma_index_list(?1) x, pragma_index_xinfo(x.name) c WHERE x."unique" AND c.key ORDER BY x.seq, c.seqno`, table)
	collations = map[string][]string{}
	for _, row := range parts {
		if len(all) == 0 || all[len(all)-1].Name != row[0] {
			all = append(all, sqlsink.Index{Name: row[0], Whole: row[1] == "0", Primary: row[2] == "pk", Bytewise: true})
		}
		x := &all[len(all)-1]
		x.Columns, collations[x.Name] = append(x.Columns, row[3]), append(collations[x.Name], row[4])
		x.Bytewise = x.Bytewise && sqlsink.SameName(row[4], "BINARY")
	}
	return all, collations, err
}

// collateKey returns the clause that makes a key column compare as it does in the key's index, or
// "". The index may have another collation than its column.
func (d *detail) collateKey(t *sqlsink.Table, column string) string {
	for _, x := range t.Stored.Unique {
		if at := slices.Index(x.Columns, column); at >= 0 && x.IsKeyOf(t) && len(d.collations[x.Name]) > at {
			return " COLLATE " + quote(d.collations[x.Name][at])
		}
	}
	return ""
}

// defaultSQL turns the text after DEFAULT into an expression. There, a name stands for a string.
func defaultSQL(text string) string {
	inName := func(r rune) bool {
		return r == '_' || r == '$' || r > unicode.MaxASCII || unicode.In(r, unicode.L, unicode.N)
	}
	keywords := []string{"TRUE", "FALSE", "CURRENT_TIME", "CURRENT_DATE", "CURRENT_TIMESTAMP"}
	switch first, last := text[0], text[len(text)-1:]; {
	case first == '"' || first == '`' || first == '[':
		text = strings.ReplaceAll(text[1:len(text)-1], last+last, last)
	case unicode.IsDigit(rune(first)), strings.TrimFunc(text, inName) != "", slices.Contains(keywords, strings.ToUpper(text)):
		return "(" + text + "\n)" // it may end in a comment
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}

// Namesake implements [sqlsink.NamesakeFinder]. SQLite ignores case by itself.
func (ses *session) Namesake(ctx context.Context, table string) (meant, why string, err error) {
	database, name, _ := strings.Cut(table, ".")
	if name == "" || strings.Contains(table, "{") {
		return "", "", nil
	}
	if stored, err := ses.Describe(ctx, table); err != nil || stored != nil {
		return "", "", err
	}
	const dot = "A dot is treated as part of the table name"
	if sqlsink.SameName(database, "main") {
		return name, dot, nil
	}
	found, err := ses.Query(ctx, `SELECT name FROM sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE`, name)
	if len(found) == 0 {
		return "", "", err
	}
	return found[0][0], dot, nil
}
