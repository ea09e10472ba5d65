package planning

import (
	"cmp"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Survey plans the columns that some rows need in one table, if the mapping sets fields or unwrap. It
// supplies the database's types and names to the survey that all table sinks share.
type Survey struct {
	layout *sqlmodel.Layout
	// table has the columns that are known before the rows. Its Stored is nil if it does not exist.
	table  *sqlmodel.Table
	binder *tabular.Binder
	shared *tabular.Survey[*sqlmodel.Column]
	values []typed.Value
	// isPreview is [tabular.SurveyConfig.IsPreview].
	isPreview bool
	// eventKey is the index that the key of the events needs, if NoteKey has found one. Otherwise
	// eventKeyErr may have the reason.
	eventKey    *sqlmodel.Index
	eventKeyErr error
}

// NewSurvey returns a survey that has seen no rows.
func NewSurvey(l *sqlmodel.Layout, t *sqlmodel.Table) *Survey { return newSurvey(l, t, false) }

func newSurvey(l *sqlmodel.Layout, t *sqlmodel.Table, isPreview bool) *Survey {
	described := describe(l, t)
	for i := range t.Columns {
		if sqlmodel.StoredOf(&t.Columns[i]) == nil { // its cell needs a column
			described.Columns[i].Cell = tabular.NoCell
		}
	}
	s := &Survey{layout: l, table: t, binder: tabular.NewBinder(described), values: make([]typed.Value, len(t.Columns)), isPreview: isPreview}
	s.shared = tabular.NewSurvey(s.binder, tabular.SurveyConfig[*sqlmodel.Column]{
		Widen:      s.widen,
		KeepsApart: func(field string) bool { return keepsApart(l, field) },
		IsPreview:  isPreview,
	})
	return s
}

// TableName returns the name of the surveyed table.
func (s *Survey) TableName() string { return s.table.Name }

// Fields summarizes the fields for which the table had no column before the survey.
func (s *Survey) Fields() []infer.Column { return s.shared.Fields() }

// SuggestedUnwrap returns the value of the setting unwrap that the rows seem to need, or "".
func (s *Survey) SuggestedUnwrap() string { return s.shared.Envelope() }

// keepsApart reports whether a field gets a column that no other spelling fills. A column that the
// settings name accepts all spellings.
func keepsApart(l *sqlmodel.Layout, field string) bool {
	return l.Target.AddColumns && byname.LookUp(sqlmodel.NamesOf(l.Named), field) < 0
}

// Add examines one row.
func (s *Survey) Add(row *sinks.Row) {
	if len(row.Cells) != len(s.layout.Columns) || s.binder.Place(s.values, row) != nil {
		return // the record will be refused
	}
	s.shared.CheckColumns(s.values)
	s.shared.NoteCells()
	s.shared.NoteFields()
}

// widen is [tabular.SurveyConfig.Widen].
func (s *Survey) widen(column int, planned tabular.Widening[*sqlmodel.Column], v *typed.Value) (*sqlmodel.Column, tabular.Need) {
	l, c, field := s.layout, &s.table.Columns[column], s.binder.Sources[column]
	if sqlmodel.StoredOf(c) == nil || v.Class == typed.Unchanged || isWrappedUnsigned(l, c, v) {
		return nil, tabular.Optional
	}
	if !followsSchema(c, field) {
		if planned.Type != nil {
			return nil, tabular.Optional
		}
		return widerForValue(l, s.table, c, v), tabular.Required
	}
	wider := planned.Type
	if widest := cmp.Or(wider, c); hasNewSchema(l, c, field.Kind) || !accepts(l, widest, *v) {
		if next, ok := widerColumn(l, widest, field.Kind); ok && accepts(l, &next, *v) {
			wider = &next
		}
	}
	isStillOptional := wider != nil && planned.Need == tabular.Optional
	if isStillOptional && !accepts(l, c, *v) {
		return wider, tabular.Required
	}
	return wider, tabular.Optional
}

// Changes returns the proposed table and the changes that lead to it, or the error of [Survey.Propose]. If
// the table needs an index for its key, that is the only change, because the others depend on the key.
func (s *Survey) Changes() (*sqlmodel.Table, []*Change, error) {
	switch key, err := s.keyChange(); {
	case err != nil:
		return nil, nil, err
	case key != nil:
		return s.table, []*Change{key}, nil
	}
	t, err := s.Propose()
	if err != nil {
		return nil, nil, err
	}
	return t, slices.Concat(Additions(t), s.Widenings(t)), nil
}

// Widenings returns a change of t for each column that the rows have shown to be too narrow. t is the
// surveyed table, or the result of Propose.
func (s *Survey) Widenings(t *sqlmodel.Table) (changes []*Change) {
	for _, w := range s.shared.Widenings() {
		alteration := sqlmodel.Alteration{Table: t, Column: w.Type, Stored: sqlmodel.StoredOf(&s.table.Columns[w.Column])}
		changes = append(changes, &Change{Alteration: alteration, Optional: w.Need == tabular.Optional})
	}
	return changes
}
