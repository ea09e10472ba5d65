package datafile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
)

// survey finds the columns that some rows need.
type survey struct {
	*layout
	// known is nil if there is no table yet.
	known *shaper
	// seen sums up the mapping's cells, and left the fields without a column.
	seen []infer.Values
	left infer.Fields
	// empty holds the names that left has got without a value. They must not crowd out the others.
	empty map[string]bool
	// widen has the new types by field id.
	widen map[int]iceberg.Type
	// members has what structs lack, and inexact the ids of the columns that need an exact one.
	members newMembers
	inexact map[int]bool
	schemas seenSchemas
	// filled is true if some row can make a table. unwrap is the result of [byname.EnvelopeOf].
	filled bool
	unwrap string
	// eventKey has the names of each field in the key of the events, for a new table of upserts. Its own
	// name comes before those in other versions of its schema.
	eventKey [][]string
	// writes is true if some row does not delete.
	writes bool
	// previews is true if the real table may exist, with any columns.
	previews bool
	kept     []typed.Field
}

// newSurvey takes nil for a table that is to be made.
func (l *layout) newSurvey(b *binding) *survey {
	s := &survey{layout: l, seen: make([]infer.Values, len(l.cells)), empty: map[string]bool{}, widen: map[int]iceberg.Type{}}
	s.schemas = newSeenSchemas()
	if b != nil {
		s.known = b.newShaper()
		s.members, s.inexact = newMembers{}, map[int]bool{}
		s.known.inspector.found = s.members
	}
	return s
}

func (s *survey) add(row *sinks.Row) {
	s.noteEventKey(row)
	s.writes = s.writes || !row.Delete
	if k := s.known; k != nil {
		k.text = k.text[:0]
		if k.place(row) != nil {
			return // the record will be refused
		}
		for i, c := range k.columns {
			if k.tooNarrow(i, &k.values[i]) {
				s.widen[c.field.ID] = c.wide
			}
			if !s.noteOutgrown(i) { // the schema, not a value, gives a new member its type
				s.noteDrift(i)
			}
		}
	}
	if !s.fields || row.Delete {
		return
	}
	for i, c := range s.cells {
		s.seen[i].Add(&row.Cells[i], row.KindOf(i, c.computed))
	}
	s.noteSchemas(row)
	s.kept = s.kept[:0]
	for i := range row.Fields {
		if f := &row.Fields[i]; bringsColumn(f) || (f.Class != typed.Absent && s.keepsEmpty(f.Name)) {
			s.kept = append(s.kept, *f)
		}
	}
	s.left.Add(s.kept)
	s.filled, s.unwrap = s.filled || s.makesTable(row), cmp.Or(s.unwrap, byname.EnvelopeOf(row.Fields))
}

// noteDrift admits a value as Write does. The inspector collects new members meanwhile.
func (s *survey) noteDrift(i int) {
	c, v := s.known.columns[i], &s.known.values[i]
	if v.IsNil() || (c.members == nil && !c.usesExact) {
		return
	}
	original := *v
	if refused := s.known.admit(i, v); c.exact < 0 && c.needsExact(&original, refused) {
		s.inexact[c.field.ID] = true
	}
}

func (s *survey) keepsEmpty(name []byte) bool {
	if !s.empty[string(name)] && len(s.empty) < byname.MaxColumns && byname.CheckName(string(name)) == nil {
		s.empty[string(name)] = true
	}
	return s.empty[string(name)]
}

// propose returns the table that holds the rows, or nil if there is nothing to make or change.
func (s *survey) propose() (*Table, error) {
	if s.known != nil {
		return s.grownTable()
	}
	if s.fields && !s.filled && !s.previews {
		return nil, nil
	}
	p := &proposal{survey: s}
	for i, c := range s.cells {
		p.addNamed(c, s.seen[i])
	}
	if s.SoftDelete != "" {
		p.addFlag()
	}
	if s.fields {
		p.addFields(0)
		for _, c := range s.named {
			if originOf(c.Name) == "" && !slices.Contains(p.sources, c) && !p.isMember(c) {
				p.addNamed(c, infer.Values{})
			}
		}
		p.addOrigins(sinks.TopicColumn, sinks.PartitionColumn, sinks.OffsetColumn)
		if findSource(s.named, timeColumn) != nil {
			p.addOrigins(timeColumn)
		}
	}
	if s.appendsChanges() {
		p.addOrigins(sinks.OpColumn)
	}
	if s.rest != nil { // it reads best at the end
		at := s.rest.Index
		p.added = slices.Concat(p.added[:at], p.added[at+1:], p.added[at:at+1])
	}
	t := new(Table)
	fields := numberedFields(p.added, &t.LastColumnID)
	fields = s.nameNewFields(fields, nil)
	spec, err := newSpec(s.terms, fields)
	if err = cmp.Or(p.err, err); err != nil {
		return nil, err
	}
	key, err := s.identify(fields)
	if err != nil {
		return nil, err
	}
	t.Schema, t.Spec = iceberg.NewSchemaWithIdentifiers(0, key, fields...), spec
	if err := t.checkDecimalPartitions(); err != nil {
		return nil, err
	}
	return t, nil
}

func (s *survey) grownTable() (*Table, error) {
	t := *s.known.table
	fields := t.Schema.Fields()
	p := &proposal{survey: s, taken: namesOf(fields)}
	for _, f := range t.Spec.Fields() {
		p.taken = append(p.taken, f.Name)
	}
	for _, i := range s.known.lacking {
		p.addNamed(s.cells[i], s.seen[i])
	}
	if s.known.lacksFlag() {
		p.addFlag()
	}
	p.addFields(len(fields))
	if s.known.lacksVersion() && s.writes {
		p.addVersion()
	}
	if s.appendsChanges() && !s.known.marksDeletes {
		p.addOrigins(sinks.OpColumn)
	}
	if s.known.lacksOffset() {
		p.addOrigins(sinks.OffsetColumn)
	}
	for _, f := range fields {
		if s.inexact[f.ID] {
			p.addExact(f)
		}
	}
	maps.Copy(s.widen, s.known.grownNested(&t.LastColumnID))
	s.growForSchemas(&t.LastColumnID)
	if p.err != nil || len(p.added)+len(s.widen)+len(s.members) == 0 {
		return nil, p.err
	}
	for i, f := range fields {
		if wide := s.widen[f.ID]; wide != nil {
			fields[i].Type = wide
		}
		fields[i].Type = s.withNewMembers(fields[i], &t.LastColumnID)
	}
	fields = append(fields, numberedFields(p.added, &t.LastColumnID)...)
	fields = s.nameNewFields(fields, s.known.table)
	t.Schema = iceberg.NewSchemaWithIdentifiers(t.Schema.ID, t.Schema.IdentifierFieldIDs, fields...)
	return &t, nil
}

// proposal collects new columns, which are all optional.
type proposal struct {
	*survey
	added   []iceberg.NestedField
	sources []*source
	taken   []string
	err     error
}

// addNamed adds a column that the settings name. Unlike a field, it can be one of the origin.
func (p *proposal) addNamed(c *source, seen infer.Values) {
	switch originOf(c.Name) {
	case "":
		p.addColumn(p.freeName(c.Name), c, seen, p.schemas.ofCells[slices.Index(p.cells, c)])
	case sinks.PartitionColumn:
		p.addColumn(partitionColumn, c, seen, nil)
	default:
		p.addColumn(c.Name, c, seen, nil)
	}
}

func (p *proposal) addOrigins(names ...string) {
	for _, name := range names {
		if lookUp(p.taken, name) < 0 {
			p.addNamed(p.fieldSource(name), infer.Values{Kind: sinks.OriginKind(name)})
		}
	}
}

// addFields adds the fields to a table that has some columns already.
func (p *proposal) addFields(columns int) {
	found := p.left.Columns()
	schemas := p.schemasOf(found)
	for i, f := range found {
		name := p.freeName(p.nameInSettings(f.Name, schemas[i]))
		c := p.fieldSource(name)
		later := f.Kind == "" && p.AddColumns && !p.previews // its first value tells the type
		if (c.partitions && p.known == nil) || c.key || c.version || (!later && columns+len(p.added) < byname.MaxColumns) {
			p.addColumn(name, c, f.Values, schemas[i])
		}
	}
}

func (p *proposal) freeName(name string) string {
	return byname.FreeName(slices.Concat(p.taken, reserved(), []string{partitionColumn, timeColumn}), name)
}

// inObject tells whether a name with dots leads into a field that holds JSON.
func (p *proposal) inObject(name string) bool {
	outer, _, dotted := strings.Cut(name, ".")
	return dotted && slices.ContainsFunc(p.left.Columns(), func(f infer.Column) bool { return f.Name == outer && f.Kind == "json" })
}

func (p *proposal) addColumn(name string, c *source, seen infer.Values, schemas []*typed.Schema) {
	switch {
	case p.err != nil:
	case c.partitions && seen.Kind == "" && !c.computed && p.inObject(c.Name):
		p.err = fmt.Errorf("partitionBy specifies %q, but the enclosing object is not stored as a struct; "+
			"add { name = %q, value = 'json(value).%s' } to mapping.columns, and partition by that column", c.Name, strings.ReplaceAll(c.Name, ".", "_"), strings.ReplaceAll(c.Name, ".", "?."))
	case p.previews || c.fixed:
	case c.typ == nil && seen.Connect:
		p.err = fmt.Errorf("column %q needs an explicit type, because %s. Delivery is on hold until you specify the type of each new column in types",
			name, byname.WhyUntyped)
	case (c.key || c.version) && c.typ == nil && seen.Kind == "":
		p.err = fmt.Errorf("no record in the batch has a value for %q, which is used in key or version. "+
			"Delivery is on hold until you correct the name or specify the column's type in types", c.Name)
	case c.partitions && seen.Kind == "" && p.known == nil && p.fields && !c.computed && originOf(name) == "":
		p.err = fmt.Errorf("no record in the batch has a value for %q, which is used in partitionBy. "+
			"Delivery is on hold until you correct the name or specify the column's type in types", c.Name)
	}
	f := iceberg.NestedField{Name: name, Type: c.typ}
	switch bySchemas := c.typeBySchemas(seen, schemas); {
	case bySchemas != nil:
		f.Type = bySchemas
	case c.typ != nil:
	case originOf(name) != "", p.isCopy && seen.Kind != sinks.KindDecimal: // the kind is known
		f.Type = typeOfValues(seen)
	default:
		f = guessedField(name, seen)
	}
	p.added = append(p.added, f)
	p.sources, p.taken = append(p.sources, c), append(p.taken, name)
}
