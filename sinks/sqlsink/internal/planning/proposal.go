package planning

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"forebay/internal/typed/colkind"
	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// ErrKeyless means that a table for upserts or totals cannot be created, because nothing names its key.
var ErrKeyless = errors.New("a new table needs a key, but the records do not specify one: set key, or create the table with a primary key")

// Propose returns the table with the new columns, which are those that are not stored. A [sqlmodel.Misfit]
// means that these rows cannot create a table, although other rows may. If Propose returns both a table
// and an error, the table is only good for a preview.
func (s *Survey) Propose() (*sqlmodel.Table, error) {
	p := s.newProposal()
	l, t := s.layout, p.table
	if err := p.addFields(); err != nil {
		return nil, err
	}
	hasFieldColumn := len(t.Columns) != len(l.Columns)+len(l.Flag)
	isEmpty := !s.shared.HasCellValue() && !hasFieldColumn
	if t.Stored == nil && isEmpty && !s.isPreview {
		return nil, sqlmodel.Misfit.Mark(errors.New("cannot create the table, because the record has no fields to derive columns from"))
	}
	t.Columns = slices.DeleteFunc(t.Columns, p.awaitsValue)
	if t.Stored == nil {
		moveToEnd(t, sqlmodel.RestColumn(t))
		moveToEnd(t, t.FlagColumn())
	}
	problem := complete(l, t)
	for i := range t.Columns {
		if c := &t.Columns[i]; sqlmodel.StoredOf(c) == nil && !sqlmodel.BindingOf(c).IsDeclared {
			problem = cmp.Or(problem, chooseType(l, t, c, p.seen[c.Name]))
			annotate(l, t, c)
		}
	}
	if problem == nil && t.Stored == nil && t.Mode != sqlmodel.Insert && len(sqlmodel.KeyNames(t)) == 0 {
		problem = ErrKeyless
	}
	return t, problem
}

// moveToEnd makes a column the last one. It does nothing for the index -1.
func moveToEnd(t *sqlmodel.Table, column int) {
	if column >= 0 {
		t.Columns = slices.Concat(t.Columns[:column], t.Columns[column+1:], t.Columns[column:column+1])
	}
}

// proposal is a table to which the columns of a survey are being added.
type proposal struct {
	survey *Survey
	layout *sqlmodel.Layout
	table  *sqlmodel.Table
	// seen summarizes the values of each new column, by its name.
	seen map[string]infer.Values
	// named lists the fields that the settings name, and reserved those of them that the rows have. No
	// other field may take a reserved name, because the setting would then find the wrong column.
	named, reserved []string
}

func (s *Survey) newProposal() *proposal {
	l := s.layout
	p := &proposal{survey: s, layout: l, table: l.NewTable(s.table.Name), seen: map[string]infer.Values{}, named: sqlmodel.NamesOf(l.Named)}
	p.table.Stored = s.table.Stored
	p.table.Columns = slices.Clone(s.table.Columns)
	for i := range p.table.Columns {
		c := &p.table.Columns[i]
		if cell := sqlmodel.BindingOf(c).Cell; cell > 0 {
			summary := s.shared.Cell(cell - 1)
			p.seen[c.Name] = summary.Values
			c.Key = c.Key || p.isEventKey(summary)
		}
	}
	for _, field := range s.shared.Fields() {
		if slices.Contains(p.named, field.Name) {
			p.reserved = append(p.reserved, field.Name)
		}
	}
	return p
}

// isEventKey reports whether a cell or a field becomes part of the table's key.
func (p *proposal) isEventKey(c infer.Column) bool { return c.Key && takesEventKey(p.layout, p.table) }

// awaitsValue reports whether a new column of the mapping is left out until it has a value.
func (p *proposal) awaitsValue(c sqlmodel.Column) bool {
	isNewCell := sqlmodel.BindingOf(&c).Cell > 0 && sqlmodel.StoredOf(&c) == nil
	return isNewCell && AwaitsValue(p.layout, &c) && p.survey.shared.AwaitsValue(p.seen[c.Name])
}

// addFields appends the columns that the survey has planned for the fields.
func (p *proposal) addFields() error {
	for a := range p.survey.shared.Additions(p) {
		isKey := p.isEventKey(a.Field)
		if a.Obstacle != nil && isKey {
			return fmt.Errorf("a key field cannot be used as a column name: %w", a.Obstacle)
		}
		if a.Obstacle != nil {
			continue
		}
		c := sqlmodel.Column{Name: a.Name, Kind: colkind.Any.Name(), Rules: p.layout.FieldRules, Key: isKey}
		sqlmodel.BindingOf(&c).Note.Field = a.Field.Name
		p.table.Columns = append(p.table.Columns, c)
		p.seen[a.Name] = a.Field.Values
	}
	return nil
}

// NameColumn implements [tabular.Namer].
func (p *proposal) NameColumn(field infer.Column, _ int) tabular.Naming {
	l, t := p.layout, p.table
	name := freeName(l, t, field.Name)
	existing := sqlmodel.LookUp(t, field.Name)
	if !slices.Contains(p.reserved, field.Name) {
		name = freeName(l, t, byname.FreeName(p.reserved, name))
	} else if existing >= 0 && sqlmodel.StoredOf(&t.Columns[existing]) != nil {
		return tabular.Naming{IsUnwanted: true} // the setting already has its column
	}
	isNamed := existing < 0 && byname.LookUp(p.named, field.Name) >= 0
	isRequired := isNamed || p.isEventKey(field)
	// An event without a schema cannot give a column its type, but the rest column can store its field.
	staysInRest := field.Connect && l.Rest != nil && t.Stored != nil
	return tabular.Naming{Name: name, Invalid: l.CheckColumnName(name), IsRequired: isRequired, IsUnwanted: staysInRest && !isRequired}
}

// IsFull implements [tabular.Namer].
func (p *proposal) IsFull() bool { return len(p.table.Columns) >= p.layout.MaxColumns() }

// annotate records a new column's field and kind in its comment, unless a setting names the column.
func annotate(l *sqlmodel.Layout, t *sqlmodel.Table, c *sqlmodel.Column) {
	named := slices.ContainsFunc(l.Named, func(n sqlmodel.Column) bool {
		i := sqlmodel.LookUp(t, n.Name)
		return i >= 0 && t.Columns[i].Name == c.Name
	})
	if sqlmodel.BindingOf(c).Note.Field == "" || !l.Target.AddColumns || named {
		return
	}
	sqlmodel.BindingOf(c).Note.Kind = c.Kind
	if c.Kind == colkind.Any.Name() { // SQLite has no type for decimals
		sqlmodel.BindingOf(c).Note.Kind = sinks.KindDecimal
	}
	c.Comment = commentOf(sqlmodel.BindingOf(c).Note)
}

// takesEventKey reports whether the key of the change events becomes the key of the table.
func takesEventKey(l *sqlmodel.Layout, t *sqlmodel.Table) bool {
	return t.Stored == nil && t.Mode != sqlmodel.Insert && len(l.Target.Key) == 0
}

// complete adds the columns that the settings name but no record has had. For a new table, it also
// adds the columns that identify a row's record, such as _offset.
func complete(l *sqlmodel.Layout, t *sqlmodel.Table) (err error) {
	for _, c := range l.Named {
		if sqlmodel.LookUp(t, c.Name) >= 0 {
			continue
		}
		if t.Stored != nil && !c.NotNull() && !c.Version {
			continue
		}
		identifies := c.Key || c.Version
		hasKnownType := sqlmodel.BindingOf(&c).IsDeclared || byname.IsOrigin(c.Name)
		if identifies && !hasKnownType && err == nil {
			err = sqlmodel.Misfit.Mark(fmt.Errorf("the record has no field %q, which the key or version setting requires", c.Name))
		}
		t.Columns = append(t.Columns, c)
	}
	origins := []string{sinks.TopicColumn, sinks.PartitionColumn, sinks.OffsetColumn}
	if l.HasChanges && t.Mode == sqlmodel.Insert {
		origins = append(origins, sinks.OpColumn)
	}
	for _, name := range origins {
		if t.Stored == nil && byname.LookUp(sqlmodel.NamesOf(t.Columns), name) < 0 {
			c := sqlmodel.Column{Name: name, Kind: sinks.OriginKind(name), Rules: l.FieldRules}
			c.Type, _ = l.Dialect.Type(&c, "")
			t.Columns = append(t.Columns, c)
		}
	}
	applyNamed(l, t)
	return err
}

// chooseType gives a new column its type.
func chooseType(l *sqlmodel.Layout, t *sqlmodel.Table, c *sqlmodel.Column, seen infer.Values) error {
	if c.Kind != colkind.Any.Name() {
		return nil
	}
	usesRest := UsesRest(l, t, c)
	if usesRest { // one odd value does not turn numbers into text
		seen.Kind = seen.First
	}
	setKind(l, c, seen.Kind)
	exceedsType := c.Digits > 0 && (seen.Places > c.Places || seen.Whole > c.Digits-c.Places)
	if !usesRest && c.Kind == sinks.KindDecimal && exceedsType {
		setKind(l, c, colkind.String.Name()) // the database's largest decimal would round it
	}
	switch {
	case seen.Connect:
		return byname.MustExist(c.Name, t.Stored != nil)
	case seen.Kind == "" && (c.Key || c.Version):
		return sqlmodel.Misfit.Mark(fmt.Errorf("the record has no value for %q, which the key or version setting requires", c.Name))
	}
	return nil
}

func freeName(l *sqlmodel.Layout, t *sqlmodel.Table, name string) string {
	taken := slices.Concat(sqlmodel.NamesOf(t.Columns), l.Traits.SystemColumns, []string{sqlmodel.OwnID})
	return byname.FreeName(taken, name)
}

// NewColumnName returns the name of a field's column in a new table, or an error if the database
// does not accept the name.
func NewColumnName(l *sqlmodel.Layout, field string) (string, error) {
	name := freeName(l, &sqlmodel.Table{}, field)
	return name, l.CheckColumnName(name)
}

// TableFor returns the table that the sink would create for these rows of its mapping. It needs no
// connection.
func TableFor(l *sqlmodel.Layout, name string, rows iter.Seq[*sinks.Row]) (*sqlmodel.Table, error) {
	if !l.HasFields {
		return l.NewTable(name), nil
	}
	found := NewSurvey(l, l.NewTable(name))
	for row := range rows {
		found.Add(row)
	}
	t, err := found.Propose()
	if err != nil {
		return nil, err
	}
	for i := range t.Columns { // a table that a user creates is matched by column names, without notes
		if !t.Columns[i].MarksDeleted {
			t.Columns[i].Comment = ""
		}
	}
	return t, nil
}
