package sqlsink

import (
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/internal/rights"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// LacksPrivilege is the advice for a statement that the server denies to the sink's user.
const LacksPrivilege = "the database user is missing a privilege, and the sink will resume once it is granted: " + sqlmodel.SetupAdvice

// Statement is one step of a [Script]. Either field may be "".
type Statement struct {
	Comment string `json:"comment,omitempty"`
	SQL     string `json:"sql,omitempty"`
}

// Script is a list of statements for an administrator. Running it again changes nothing.
type Script []Statement

// String formats the script as input for the database's command-line client.
func (s Script) String() string {
	var b strings.Builder
	for _, step := range s {
		if step.Comment != "" {
			b.WriteString("\n-- " + strings.NewReplacer("\n", "\n-- ", "\r", " ").Replace(step.Comment) + "\n")
		}
		if step.SQL != "" {
			b.WriteString(step.SQL + ";\n")
		}
	}
	return strings.TrimPrefix(b.String(), "\n")
}

// Granter is an optional interface of a server's [Dialect]. It generates the statements that grant
// privileges to the sink's user, and needs no connection.
type Granter interface {
	Creator
	// OwnTables returns the same tables as [ServerTx.OwnTables].
	OwnTables() []OwnTable
	// Admit returns the SQL that names a user as a grantee, and the statements that must run before
	// those for any table. If user is "", it uses the user from the settings.
	Admit(user string) (grantee string, first Script, err error)
	// GrantBeyondRows returns the grants that the grantee needs for a table, in addition to the
	// privileges on its rows.
	GrantBeyondRows(table, grantee string) Script
}

// SetupOptions is the argument of [ServerSink.Setup].
type SetupOptions struct {
	// Sink is the sink's name, for comments.
	Sink string
	// User receives the privileges. The default is the user from the settings.
	User string
	// Tables, if it is not empty, lists the tables to set up. Otherwise each of Topics is
	// substituted for {topic} in Target.Table.
	Tables, Topics []string
	// NoColumns explains why the mapping's actual columns could not be determined, or is nil.
	NoColumns error
}

// Setup returns a script that creates the tables and grants the privileges, so that the sink can
// run as a user who has no permission to create anything.
func (s ServerSink) Setup(o SetupOptions) (Script, error) {
	d, ok := s.layout.Dialect.(Granter)
	if !ok {
		return nil, fmt.Errorf("cannot generate setup statements for %s without a connection", s.layout.Traits.Where)
	}
	grantee, script, err := d.Admit(o.User)
	if err != nil {
		return nil, err
	}
	script = append(script, Statement{Comment: "The sink's internal tables, which record ownership and delivery progress."})
	for _, own := range s.store.WithPositions(d.OwnTables()) {
		script = append(script, Statement{SQL: Indent(own.SQL)}, s.grant(allRowRights(), own.Name, grantee))
	}
	for _, name := range setupTables(s.layout, o) {
		if err := s.layout.CheckTableName(name); err != nil {
			return nil, fmt.Errorf("table %q: %w", name, err)
		}
		t := s.layout.NewTable(name)
		create := Statement{Comment: fmt.Sprintf("The destination table %q", name)}
		flag := t.FlagColumn()
		if flag >= 0 && s.layout.Target.AddColumns { // a comment would fail in a table that still lacks the column
			t.Columns[flag].Comment = ""
		}
		switch {
		case o.NoColumns != nil:
			create.Comment += " must exist before the next statement runs.\nIts columns could not be determined:\n" + o.NoColumns.Error()
		case s.layout.HasFields:
			create.Comment += " must exist before the next statement runs.\n" +
				"Its columns depend on the records. To generate its definition from sample records, run:\n" +
				"  forebay mapping infer --sink " + o.Sink + " --sql < records.jsonl"
		default:
			create.Comment = create.Comment + "."
			create.SQL = Indent(d.CreateSQL(t))
		}
		if flag >= 0 && !s.layout.Target.AddColumns {
			c := &t.Columns[flag]
			create.Comment += fmt.Sprintf("\nsoftDelete requires a column that an existing table may not have. To add it, run:\n"+
				"  ALTER TABLE %s ADD COLUMN %s %s NOT NULL DEFAULT FALSE;", s.layout.Dialect.Qualify(name), s.layout.Dialect.Quote(c.Name), c.SQL)
		}
		script = append(append(script, create, s.grant(rowRights(t), name, grantee)), d.GrantBeyondRows(name, grantee)...)
	}
	if s.layout.Pattern != nil {
		script = append(script, Statement{Comment: fmt.Sprintf("Table names are derived from the records, using %q.\nFor each table that is not listed above, run:\n"+
			"  forebay sinks ddl %s --table TABLE", s.layout.Target.Table, o.Sink)})
	}
	return script, nil
}

func (s *Sink) grant(granted []rights.Right, table, grantee string) Statement {
	return Statement{SQL: "GRANT " + strings.Join(rights.Names(granted), ", ") + " ON " + s.layout.Dialect.Qualify(table) + " TO " + grantee}
}

// setupTables lists the tables whose names are known without a record.
func setupTables(l *sqlmodel.Layout, o SetupOptions) (tables []string) {
	if len(o.Tables) > 0 {
		return o.Tables
	}
	if l.Pattern == nil {
		return []string{l.Target.Table}
	}
	for _, topic := range o.Topics {
		name := strings.ReplaceAll(l.Target.Table, "{topic}", topic)
		if !strings.Contains(name, "{") && !slices.Contains(tables, name) {
			tables = append(tables, name)
		}
	}
	return tables
}

// rowRights returns the privileges that the sink needs on a table's rows. They always include
// SELECT, because audits and rewinds read the table.
func rowRights(t *Table) []rights.Right {
	switch {
	case t.Deletes && t.FlagColumn() < 0:
		return allRowRights()
	case t.Mode != Insert:
		return []rights.Right{rights.Select, rights.Insert, rights.Update}
	}
	return []rights.Right{rights.Select, rights.Insert}
}

func allRowRights() []rights.Right {
	return []rights.Right{rights.Select, rights.Insert, rights.Update, rights.Delete}
}

// Indent puts each column of a CREATE TABLE statement on its own line.
func Indent(create string) string {
	var b strings.Builder
	var quote byte
	for depth := 0; create != ""; {
		c := create[0]
		create = create[1:]
		switch {
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"' || c == '\'' || c == '`':
			quote = c
		case c == '(' || c == '[':
			depth++
		case c == ')' || c == ']':
			depth--
			if depth == 0 {
				b.WriteByte('\n')
			}
		}
		b.WriteByte(c)
		precedesColumn := depth == 1 && (c == '(' || c == ',')
		if quote == 0 && precedesColumn {
			b.WriteString("\n  ")
			create = strings.TrimLeft(create, " \t\n")
		}
	}
	return b.String()
}
