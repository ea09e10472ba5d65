package planning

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
	"forebay/sinks/sqlsink/internal/model"
)

// Survey finds the columns that some rows need in one table, under fields. It does no I/O.
type Survey struct {
	layout *model.Layout
	// table has the columns that are known before the rows. Stored is nil if it is missing.
	table   *model.Table
	matcher *typed.Matcher
	// cells sums up the mapping's columns, and fields the fields without a column.
	cells  []infer.Values
	fields infer.Fields
	// wider has the new type of each stored column that is too narrow, by its name.
	wider map[string]model.Column
	// overflowing marks those of them that cannot store some value of the rows.
	overflowing map[string]bool
	// filled is true if some row had a value. unwrap is the result of byname.EnvelopeOf.
	filled bool
	unwrap string
	left   []typed.Field
	// showsAll is true for a preview. The real table may have a column for a field that is null.
	showsAll bool
}

func NewSurvey(l *model.Layout, t *model.Table) *Survey {
	return &Survey{
		layout: l, table: t, matcher: newMatcher(l, t),
		cells: make([]infer.Values, len(l.Columns)), wider: map[string]model.Column{}, overflowing: map[string]bool{},
		fields: infer.Fields{Apart: func(field string) bool { return keepsApart(l, field) }},
	}
}

// TableName returns the name of the surveyed table.
func (s *Survey) TableName() string { return s.table.Name }

// Fields sums up the fields for which the table had no column before the survey.
func (s *Survey) Fields() []infer.Column { return s.fields.Columns() }

// SuggestedUnwrap returns the value of the setting unwrap that the rows seem to need, or "".
func (s *Survey) SuggestedUnwrap() string { return s.unwrap }

// keepsApart tells whether a field gets a column that no other spelling fills. One that the
// settings name takes all spellings.
func keepsApart(l *model.Layout, field string) bool {
	return l.Target.AddColumns && byname.LookUp(model.NamesOf(l.Named), field) < 0
}

// widenFor notes the type that a stored column needs for a value. field may be nil.
func (s *Survey) widenFor(c *model.Column, field *typed.Field, v *typed.Value) {
	if model.StoredOf(c) == nil || v.IsNil() || v.Class == typed.Unchanged {
		return
	}
	l := s.layout
	now, widened := s.wider[c.Name]
	if !widened {
		now = *c
	}
	holds := func(c *model.Column) bool { return accepts(l, c, *v) }
	switch {
	case !followsSchema(c, field):
		if !widened && widens(l, s.table, c, v) {
			s.wider[c.Name] = asDecimal(l, *c)
			s.overflowing[c.Name] = true
		}
	case hasNewSchema(l, c, field.Kind) || !holds(&now):
		if wide, ok := widerColumn(l, &now, field.Kind); ok && holds(&wide) {
			s.wider[c.Name] = wide
		}
	}
	if _, widened := s.wider[c.Name]; widened && followsSchema(c, field) && !s.overflowing[c.Name] {
		s.overflowing[c.Name] = !holds(c)
	}
}

// Widenings returns a change for each column of a table that the rows have shown to be too narrow.
func (s *Survey) Widenings(t *model.Table) (changes []*Change) {
	for _, c := range t.Columns {
		if wide, ok := s.wider[c.Name]; ok && model.StoredOf(&c) != nil {
			changes = append(changes, &Change{Alteration: model.Alteration{Table: t, Column: &wide, Stored: model.StoredOf(&c)}, Optional: !s.overflowing[c.Name]})
		}
	}
	return changes
}

func (s *Survey) Add(row *sinks.Row) {
	to, err := s.matcher.Match(row.Fields)
	if err != nil || len(row.Cells) != len(s.cells) {
		return // the record will be refused
	}
	for i := range row.Cells {
		c := &s.table.Columns[i]
		if i < len(row.Taken) {
			c.Key = c.Key || (row.Taken[i].Key && takesEventKey(s.layout, s.table))
		}
		s.cells[i].Add(&row.Cells[i], row.KindOf(i, model.BindingOf(c).Expression != ""))
		s.widenFor(c, fieldOfCell(s.layout, row, i), &row.Cells[i])
		s.filled = s.filled || (!row.Cells[i].IsNil() && model.BindingOf(c).FromValue)
	}
	s.filled = s.filled || s.layout.Rest != nil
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
func widens(l *model.Layout, t *model.Table, c *model.Column, v *typed.Value) bool {
	if !l.HasFields || c.Class != typed.Int || (v.Class != typed.Decimal && v.Class != typed.Float) || model.StoredOf(c) == nil || !model.TakesAnyType(c) ||
		c.Key || c.Version || isFlag(c) ||
		slices.ContainsFunc(t.Stored.Unique, func(x model.Index) bool { return slices.Contains(x.Columns, c.Name) }) {
		return false
	}
	fits := func(c model.Column, v typed.Value) bool { return l.Dialect.Fit(&c, &v) == nil }
	wide := asDecimal(l, *c)
	model.BindingOf(&wide).Stored = nil
	return !fits(*c, *v) && fits(wide, *v)
}

// errNarrow is the reason to refuse a value for which widens is true.
func errNarrow(l *model.Layout, t *model.Table, c *model.Column) error {
	const what = "the number has a fractional part or is too large: "
	if l.Target.AddColumns {
		return errors.New(what + "the sink did not widen the column, so " + AlterAdvice(l, t, model.StoredOf(c), asDecimal(l, *c).SQL))
	}
	if !l.Traits.Server {
		return errors.New(what + "set addColumns = true if the sink created the table; otherwise, change the column's type")
	}
	return errors.New(what + "set addColumns = true to let the sink widen the column, or change its type manually")
}

func asDecimal(l *model.Layout, c model.Column) model.Column {
	setKind(l, &c, sinks.KindDecimal)
	return c
}

// setKind gives a column the type for a kind that values have shown. For "" that is a type which
// takes every value. A file has no type for decimals: as text they would not compare as numbers.
func setKind(l *model.Layout, c *model.Column, kind string) {
	c.Kind = kind
	if kind == "" || (kind == sinks.KindDecimal && !l.Traits.Server) {
		c.Kind = "any"
	} else if kind == sinks.KindMicros && !l.Traits.Server {
		c.Kind = "string" // a file stores only that, and a preview must agree
	}
	c.Type, _ = l.Dialect.Type(c, "") // only a declared type can be wrong
}

var ErrKeyless = errors.New("a new table needs a key, but the records do not specify one: set key, or create the table with a primary key")

// Propose returns the table with the new columns, which are those that are not stored. A [model.Misfit]
// means that these rows give no table, though others may. A table that comes with an error is only
// good for a preview.
func (s *Survey) Propose() (*model.Table, error) {
	l, t := s.layout, s.layout.NewTable(s.table.Name)
	t.Stored, t.Columns = s.table.Stored, slices.Clone(s.table.Columns)
	seen := map[string]infer.Values{}
	for i, values := range s.cells {
		seen[t.Columns[i].Name] = values
	}
	if err := s.addFields(t, seen); err != nil {
		return nil, err
	}
	if t.Stored == nil && !s.filled && !s.showsAll && len(t.Columns) == len(l.Columns)+len(l.Flag) {
		return nil, model.Misfit.Mark(errors.New("cannot create the table, because the record has no fields to derive columns from"))
	}
	t.Columns = slices.DeleteFunc(t.Columns, func(c model.Column) bool {
		return model.BindingOf(&c).Cell > 0 && model.StoredOf(&c) == nil && seen[c.Name].Kind == "" && AwaitsValue(l, &c) && !s.showsAll
	})
	for _, find := range []func(*model.Table) int{model.RestColumn, (*model.Table).FlagColumn} {
		if i := find(t); i >= 0 && t.Stored == nil { // it stands behind the fields
			t.Columns = slices.Concat(t.Columns[:i], t.Columns[i+1:], t.Columns[i:i+1])
		}
	}
	unknown := complete(l, t)
	for i := range t.Columns {
		if c := &t.Columns[i]; model.StoredOf(c) == nil && !model.BindingOf(c).IsDeclared {
			unknown = cmp.Or(unknown, chooseType(l, t, c, seen[c.Name]))
			annotate(l, t, c)
		}
	}
	if unknown == nil && t.Mode != model.Insert && len(model.KeyNames(t)) == 0 {
		unknown = ErrKeyless
	}
	return t, unknown
}

// addFields appends a column for each field that gets one, and adds its values to seen.
func (s *Survey) addFields(t *model.Table, seen map[string]infer.Values) error {
	l, fields := s.layout, s.fields.Columns()
	named := model.NamesOf(l.Named)
	// No other field may take a name by which a setting finds its column.
	reserved := slices.DeleteFunc(slices.Clone(named), func(name string) bool {
		return !slices.ContainsFunc(fields, func(f infer.Column) bool { return f.Name == name })
	})
	for _, f := range fields {
		name, key := freeName(l, t, f.Name), f.Key && takesEventKey(l, t)
		if !slices.Contains(reserved, f.Name) {
			name = freeName(l, t, byname.FreeName(reserved, name))
		} else if i := model.LookUp(t, f.Name); i >= 0 && model.StoredOf(&t.Columns[i]) != nil {
			continue // the setting has its column already
		}
		needed := key || (byname.LookUp(named, f.Name) >= 0 && model.LookUp(t, f.Name) < 0)
		later := f.Kind == "" && l.Target.AddColumns && !s.showsAll // its first value tells the type
		untyped := f.Connect && l.Rest != nil && t.Stored != nil
		err := l.CheckColumnName(name)
		if err != nil && key {
			return fmt.Errorf("a key field cannot be used as a column name: %w", err)
		}
		if err != nil || (!needed && (later || untyped || len(t.Columns) >= l.MaxColumns())) {
			continue
		}
		c := model.Column{Name: name, Kind: "any", Rules: l.FieldRules, Key: key}
		model.BindingOf(&c).Note.Field = f.Name
		t.Columns = append(t.Columns, c)
		seen[name] = f.Values
	}
	return nil
}

// annotate lets a new column remember its field and its kind, unless a setting names it.
func annotate(l *model.Layout, t *model.Table, c *model.Column) {
	named := slices.ContainsFunc(l.Named, func(n model.Column) bool {
		i := model.LookUp(t, n.Name)
		return i >= 0 && t.Columns[i].Name == c.Name
	})
	if model.BindingOf(c).Note.Field == "" || !l.Target.AddColumns || named {
		return
	}
	model.BindingOf(c).Note.Kind = c.Kind
	if c.Kind == "any" { // a file has no type for decimals
		model.BindingOf(c).Note.Kind = sinks.KindDecimal
	}
	c.Comment = commentOf(model.BindingOf(c).Note)
}

// takesEventKey tells whether the key of the change events becomes that of the table.
func takesEventKey(l *model.Layout, t *model.Table) bool {
	return t.Stored == nil && t.Mode != model.Insert && len(l.Target.Key) == 0
}

// complete adds the columns that the settings name and no record has had, and for a new table
// those of the origin.
func complete(l *model.Layout, t *model.Table) (err error) {
	for _, c := range l.Named {
		if model.LookUp(t, c.Name) >= 0 || (t.Stored != nil && !c.NotNull() && !c.Version) {
			continue
		}
		if (c.Key || c.Version) && !model.BindingOf(&c).IsDeclared && !byname.IsOrigin(c.Name) && err == nil {
			err = model.Misfit.Mark(fmt.Errorf("the record has no field %q, which the key or version setting requires", c.Name))
		}
		t.Columns = append(t.Columns, c)
	}
	origins := []string{sinks.TopicColumn, sinks.PartitionColumn, sinks.OffsetColumn}
	if l.HasChanges && t.Mode == model.Insert {
		origins = append(origins, sinks.OpColumn)
	}
	for _, name := range origins {
		if t.Stored == nil && byname.LookUp(model.NamesOf(t.Columns), name) < 0 {
			c := model.Column{Name: name, Kind: sinks.OriginKind(name), Rules: l.FieldRules}
			c.Type, _ = l.Dialect.Type(&c, "")
			t.Columns = append(t.Columns, c)
		}
	}
	applyNamed(l, t)
	return err
}

// chooseType gives a new column its type.
func chooseType(l *model.Layout, t *model.Table, c *model.Column, seen infer.Values) error {
	if c.Kind != "any" {
		return nil
	}
	usesRest := UsesRest(l, t, c)
	if usesRest { // one odd value does not turn numbers into text
		seen.Kind = seen.First
	}
	setKind(l, c, seen.Kind)
	if !usesRest && c.Kind == sinks.KindDecimal && c.Digits > 0 && (seen.Places > c.Places || seen.Whole > c.Digits-c.Places) {
		setKind(l, c, "string") // the database's largest decimal would round it
	}
	switch {
	case seen.Connect:
		return byname.MustExist(c.Name, t.Stored != nil)
	case seen.Kind == "" && (c.Key || c.Version):
		return model.Misfit.Mark(fmt.Errorf("the record has no value for %q, which the key or version setting requires", c.Name))
	}
	return nil
}

func freeName(l *model.Layout, t *model.Table, name string) string {
	taken := slices.Concat(model.NamesOf(t.Columns), l.Traits.SystemColumns, []string{model.OwnID})
	return byname.FreeName(taken, name)
}

// NewColumnName names the column for a field in a new table, or says why there can be none.
func NewColumnName(l *model.Layout, field string) (string, error) {
	name := freeName(l, &model.Table{}, field)
	return name, l.CheckColumnName(name)
}

// TableFor returns the table that the sink would make of these rows of its mapping. It needs no
// connection.
func TableFor(l *model.Layout, name string, rows iter.Seq[*sinks.Row]) (*model.Table, error) {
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
	for i := range t.Columns { // a table that a person makes goes by names
		if !t.Columns[i].MarksDeleted {
			t.Columns[i].Comment = ""
		}
	}
	return t, nil
}
