package sqlsink

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
)

// survey finds the columns that some rows need in one table, under fields. It does no I/O.
type survey struct {
	layout *layout
	// table has the columns that are known before the rows. Stored is nil if it is missing.
	table   *Table
	matcher *typed.Matcher
	// cells sums up the mapping's columns, and fields the fields without a column.
	cells  []infer.Values
	fields infer.Fields
	// wider has the new type of each stored column that is too narrow, by its name.
	wider map[string]Column
	// overflowing marks those of them that cannot store some value of the rows.
	overflowing map[string]bool
	// filled is true if some row had a value. unwrap is the result of byname.EnvelopeOf.
	filled bool
	unwrap string
	left   []typed.Field
	// showsAll is true for a preview. The real table may have a column for a field that is null.
	showsAll bool
}

func (l *layout) newSurvey(t *Table) *survey {
	return &survey{
		layout: l, table: t, matcher: l.newMatcher(t),
		cells: make([]infer.Values, len(l.columns)), wider: map[string]Column{}, overflowing: map[string]bool{},
		fields: infer.Fields{Apart: l.keepsApart},
	}
}

// TableName returns the name of the surveyed table.
func (s *survey) TableName() string { return s.table.Name }

// Fields sums up the fields for which the table had no column before the survey.
func (s *survey) Fields() []infer.Column { return s.fields.Columns() }

// SuggestedUnwrap returns the value of the setting unwrap that the rows seem to need, or "".
func (s *survey) SuggestedUnwrap() string { return s.unwrap }

// keepsApart tells whether a field gets a column that no other spelling fills. One that the
// settings name takes all spellings.
func (l *layout) keepsApart(field string) bool {
	return l.target.AddColumns && byname.LookUp(namesOf(l.named), field) < 0
}

// widenFor notes the type that a stored column needs for a value. field may be nil.
func (s *survey) widenFor(c *Column, field *typed.Field, v *Value) {
	if c.stored == nil || v.IsNil() || v.Class == typed.Unchanged {
		return
	}
	l := s.layout
	now, widened := s.wider[c.Name]
	if !widened {
		now = *c
	}
	holds := func(c *Column) bool { return l.accepts(c, *v) }
	switch {
	case !c.followsSchema(field):
		if !widened && l.widens(s.table, c, v) {
			s.wider[c.Name] = l.widened(*c)
			s.overflowing[c.Name] = true
		}
	case l.hasNewSchema(c, field.Kind) || !holds(&now):
		if wide, ok := l.widerColumn(&now, field.Kind); ok && holds(&wide) {
			s.wider[c.Name] = wide
		}
	}
	if _, widened := s.wider[c.Name]; widened && c.followsSchema(field) && !s.overflowing[c.Name] {
		s.overflowing[c.Name] = !holds(c)
	}
}

// widenings returns a change for each column of a table that the rows have shown to be too narrow.
func (s *survey) widenings(t *Table) (changes []*Change) {
	for _, c := range t.Columns {
		if wide, ok := s.wider[c.Name]; ok && c.stored != nil {
			changes = append(changes, &Change{Alteration: Alteration{Table: t, Column: &wide, Stored: c.stored}, Optional: !s.overflowing[c.Name]})
		}
	}
	return changes
}

func (s *survey) add(row *sinks.Row) {
	to, err := s.matcher.Match(row.Fields)
	if err != nil || len(row.Cells) != len(s.cells) {
		return // the record will be refused
	}
	for i := range row.Cells {
		c := &s.table.Columns[i]
		if i < len(row.Taken) {
			c.Key = c.Key || (row.Taken[i].Key && s.layout.takesEventKey(s.table))
		}
		s.cells[i].Add(&row.Cells[i], row.KindOf(i, c.expression != ""))
		s.widenFor(c, s.layout.fieldOfCell(row, i), &row.Cells[i])
		s.filled = s.filled || (!row.Cells[i].IsNil() && c.fromValue)
	}
	s.filled = s.filled || s.layout.rest != nil
	s.left = s.left[:0]
	for i, column := range to {
		if column < 0 {
			s.left = append(s.left, row.Fields[i])
		} else if column < len(s.table.Columns) {
			s.widenFor(&s.table.Columns[column], &row.Fields[i], &row.Fields[i].Value)
		}
	}
	s.fields.Add(s.left)
	s.unwrap = cmp.Or(s.unwrap, byname.EnvelopeOf(s.left))
}

// widens tells whether addColumns changes a column of whole numbers for a value. A type that the
// settings state stays, and so does that of an id or a flag.
func (l *layout) widens(t *Table, c *Column, v *Value) bool {
	if !l.fields || c.Class != Int || (v.Class != Decimal && v.Class != Float) || c.stored == nil || !c.takesAnyType() ||
		c.Key || c.Version || c.isFlag() ||
		slices.ContainsFunc(t.Stored.Unique, func(x Index) bool { return slices.Contains(x.Columns, c.Name) }) {
		return false
	}
	fits := func(c Column, v Value) bool { return l.dialect.Fit(&c, &v) == nil }
	wide := l.widened(*c)
	wide.stored = nil
	return !fits(*c, *v) && fits(wide, *v)
}

// errNarrow is the reason to refuse a value for which widens is true.
func (l *layout) errNarrow(t *Table, c *Column) error {
	const what = "the number has a fractional part or is too large: "
	if l.target.AddColumns {
		return errors.New(what + "the sink did not widen the column, so " + l.alterAdvice(t, c.stored, l.widened(*c).SQL))
	}
	if !l.traits.Server {
		return errors.New(what + "set addColumns = true if the sink created the table; otherwise, change the column's type")
	}
	return errors.New(what + "set addColumns = true to let the sink widen the column, or change its type manually")
}

func (l *layout) widened(c Column) Column {
	l.setKind(&c, sinks.KindDecimal)
	return c
}

// setKind gives a column the type for a kind that values have shown. For "" that is a type which
// takes every value. A file has no type for decimals: as text they would not compare as numbers.
func (l *layout) setKind(c *Column, kind string) {
	c.Kind = kind
	if kind == "" || (kind == sinks.KindDecimal && !l.traits.Server) {
		c.Kind = "any"
	} else if kind == sinks.KindMicros && !l.traits.Server {
		c.Kind = "string" // a file stores only that, and a preview must agree
	}
	c.Type, _ = l.dialect.Type(c, "") // only a declared type can be wrong
}

var errKeyless = errors.New("a new table needs a key, but the records do not specify one: set key, or create the table with a primary key")

// propose returns the table with the new columns, which are those that are not stored. A [Misfit]
// means that these rows give no table, though others may. A table that comes with an error is only
// good for a preview.
func (s *survey) propose() (*Table, error) {
	l, t := s.layout, s.layout.newTable(s.table.Name)
	t.Stored, t.Columns = s.table.Stored, slices.Clone(s.table.Columns)
	seen := map[string]infer.Values{}
	for i, values := range s.cells {
		seen[t.Columns[i].Name] = values
	}
	if err := s.addFields(t, seen); err != nil {
		return nil, err
	}
	if t.Stored == nil && !s.filled && !s.showsAll && len(t.Columns) == len(l.columns)+len(l.flag) {
		return nil, Misfit.Mark(errors.New("cannot create the table, because the record has no fields to derive columns from"))
	}
	t.Columns = slices.DeleteFunc(t.Columns, func(c Column) bool {
		return c.cell > 0 && c.stored == nil && seen[c.Name].Kind == "" && l.awaitsValue(&c) && !s.showsAll
	})
	for _, find := range []func() int{t.restColumn, t.FlagColumn} {
		if i := find(); i >= 0 && t.Stored == nil { // it stands behind the fields
			t.Columns = slices.Concat(t.Columns[:i], t.Columns[i+1:], t.Columns[i:i+1])
		}
	}
	unknown := l.complete(t)
	for i := range t.Columns {
		if c := &t.Columns[i]; c.stored == nil && !c.declared {
			unknown = cmp.Or(unknown, l.chooseType(t, c, seen[c.Name]))
			l.annotate(t, c)
		}
	}
	if unknown == nil && t.Mode != Insert && len(t.keyNames()) == 0 {
		unknown = errKeyless
	}
	return t, unknown
}

// addFields appends a column for each field that gets one, and adds its values to seen.
func (s *survey) addFields(t *Table, seen map[string]infer.Values) error {
	l, fields := s.layout, s.fields.Columns()
	named := namesOf(l.named)
	// No other field may take a name by which a setting finds its column.
	reserved := slices.DeleteFunc(slices.Clone(named), func(name string) bool {
		return !slices.ContainsFunc(fields, func(f infer.Column) bool { return f.Name == name })
	})
	for _, f := range fields {
		name, key := l.freeName(t, f.Name), f.Key && l.takesEventKey(t)
		if !slices.Contains(reserved, f.Name) {
			name = l.freeName(t, byname.FreeName(reserved, name))
		} else if i := t.lookUp(f.Name); i >= 0 && t.Columns[i].stored != nil {
			continue // the setting has its column already
		}
		needed := key || (byname.LookUp(named, f.Name) >= 0 && t.lookUp(f.Name) < 0)
		later := f.Kind == "" && l.target.AddColumns && !s.showsAll // its first value tells the type
		untyped := f.Connect && l.rest != nil && t.Stored != nil
		err := l.checkColumnName(name)
		if err != nil && key {
			return fmt.Errorf("a key field cannot be used as a column name: %w", err)
		}
		if err != nil || (!needed && (later || untyped || len(t.Columns) >= l.maxColumns())) {
			continue
		}
		c := Column{Name: name, Kind: "any", Rules: l.fieldRules, Key: key}
		c.note.field = f.Name
		t.Columns = append(t.Columns, c)
		seen[name] = f.Values
	}
	return nil
}

// annotate lets a new column remember its field and its kind, unless a setting names it.
func (l *layout) annotate(t *Table, c *Column) {
	named := slices.ContainsFunc(l.named, func(n Column) bool {
		i := t.lookUp(n.Name)
		return i >= 0 && t.Columns[i].Name == c.Name
	})
	if c.note.field == "" || !l.target.AddColumns || named {
		return
	}
	c.note.kind = c.Kind
	if c.Kind == "any" { // a file has no type for decimals
		c.note.kind = sinks.KindDecimal
	}
	c.Comment = c.note.comment()
}

// takesEventKey tells whether the key of the change events becomes that of the table.
func (l *layout) takesEventKey(t *Table) bool {
	return t.Stored == nil && t.Mode != Insert && len(l.target.Key) == 0
}

// complete adds the columns that the settings name and no record has had, and for a new table
// those of the origin.
func (l *layout) complete(t *Table) (err error) {
	for _, c := range l.named {
		if t.lookUp(c.Name) >= 0 || (t.Stored != nil && !c.NotNull() && !c.Version) {
			continue
		}
		if (c.Key || c.Version) && !c.declared && !byname.IsOrigin(c.Name) && err == nil {
			err = Misfit.Mark(fmt.Errorf("the record has no field %q, which the key or version setting requires", c.Name))
		}
		t.Columns = append(t.Columns, c)
	}
	origins := []string{sinks.TopicColumn, sinks.PartitionColumn, sinks.OffsetColumn}
	if l.changes && t.Mode == Insert {
		origins = append(origins, sinks.OpColumn)
	}
	for _, name := range origins {
		if t.Stored == nil && byname.LookUp(namesOf(t.Columns), name) < 0 {
			c := Column{Name: name, Kind: sinks.OriginKind(name), Rules: l.fieldRules}
			c.Type, _ = l.dialect.Type(&c, "")
			t.Columns = append(t.Columns, c)
		}
	}
	l.applyNamed(t)
	return err
}

// chooseType gives a new column its type.
func (l *layout) chooseType(t *Table, c *Column, seen infer.Values) error {
	if c.Kind != "any" {
		return nil
	}
	usesRest := l.usesRest(t, c)
	if usesRest { // one odd value does not turn numbers into text
		seen.Kind = seen.First
	}
	l.setKind(c, seen.Kind)
	if !usesRest && c.Kind == sinks.KindDecimal && c.Digits > 0 && (seen.Places > c.Places || seen.Whole > c.Digits-c.Places) {
		l.setKind(c, "string") // the database's largest decimal would round it
	}
	switch {
	case seen.Connect:
		return byname.MustExist(c.Name, t.Stored != nil)
	case seen.Kind == "" && (c.Key || c.Version):
		return Misfit.Mark(fmt.Errorf("the record has no value for %q, which the key or version setting requires", c.Name))
	}
	return nil
}

// maxColumns is the number of columns from which on no field makes another.
func (l *layout) maxColumns() int { return cmp.Or(l.traits.MaxColumns, byname.MaxColumns) }

func (l *layout) checkColumnName(name string) error {
	if err := byname.CheckName(name); err != nil {
		return err
	}
	return l.dialect.CheckName(name)
}

func (l *layout) freeName(t *Table, name string) string {
	taken := slices.Concat(namesOf(t.Columns), l.traits.SystemColumns, []string{ownID})
	return byname.FreeName(taken, name)
}

// newColumnName names the column for a field in a new table, or says why there can be none.
func (l *layout) newColumnName(field string) (string, error) {
	name := l.freeName(&Table{}, field)
	return name, l.checkColumnName(name)
}

// tableFor returns the table that the sink would make of these rows of its mapping. It needs no
// connection.
func (l *layout) tableFor(name string, rows iter.Seq[*sinks.Row]) (*Table, error) {
	if !l.fields {
		return l.newTable(name), nil
	}
	found := l.newSurvey(l.newTable(name))
	for row := range rows {
		found.add(row)
	}
	t, err := found.propose()
	if err != nil {
		return nil, err
	}
	for i := range t.Columns { // a table that a person makes goes by names
		if !t.Columns[i].MarksDeleted {
			t.Columns[i].Comment = ""
		}
	}
	return t, nil
}
