package format

import (
	"slices"

	"forebay/sinks"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/textform"
	"forebay/sinks/parquet"
)

// restShaper is a [Shaper] that fills the rest column of its table.
type restShaper interface {
	RestFiller() *rest.Filler
}

// prepareRest checks the column of mapping.rest, if the files have one.
func (f *Format) prepareRest() error {
	column := rest.Of(f.cfg.Mapper)
	if column == nil || f.watched == nil {
		return nil
	}
	if slices.Contains(f.cfg.Layout.pathColumns(), column.Name) {
		return badKey("path", "uses %q, which is the mapping.rest column: use other columns to name folders", column.Name)
	}
	if f.schema != nil {
		typ := parquet.Type(f.schema.Types()[column.Name])
		if typ != parquet.JSON && typ != parquet.String {
			return badKey("types."+column.Name, `must be "JSON" or "STRING", because this is the mapping.rest column`)
		}
	}
	f.rest = column
	f.watched[column.Index].Rest = true
	return nil
}

// fileRest fills the rest column of files, which have the columns of their mapping. One goroutine
// uses it at a time.
type fileRest struct {
	rest.Filler
	column  int
	names   []string
	checker rest.Checker
	// optional lists the columns that may give a value to the rest column. rounding lists those of
	// them that may drop digits without a refusal.
	optional, rounding []int
}

// newFileRest returns nil without a rest column.
func (f *Format) newFileRest() *fileRest {
	if f.rest == nil {
		return nil
	}
	r := &fileRest{column: f.rest.Index, names: f.cfg.Mapper.Columns()}
	switch {
	case f.following != nil:
		r.checker = f.following.mapped.NewChecker()
	case f.schema != nil:
		r.checker = f.schema.NewChecker()
	default:
		r.checker = textform.Checker(textform.Of(f.cfg.Mapper))
	}
	inPath := f.cfg.Layout.pathColumns()
	for i, name := range r.names {
		if !f.rest.TakesMisfits || i == r.column || sinks.OriginKind(name) != "" || slices.Contains(inPath, name) {
			continue
		}
		if f.following.followsField(name) { // the follower checks it, by the type of its field
			continue
		}
		r.optional = append(r.optional, i)
		if r.checker.MayRound(i) {
			r.rounding = append(r.rounding, i)
		}
	}
	return r
}

// fill fills the rest column in the rows of one record.
func (r *fileRest) fill(rows []sinks.Row) (refused error) {
	r.Reset()
	for i := range rows {
		if refused = r.fillRow(&rows[i]); refused != nil {
			return sinks.InRow(refused, i, len(rows))
		}
	}
	return nil
}

func (r *fileRest) fillRow(row *sinks.Row) (refused error) {
	columns := r.optional
	if r.Optimistic {
		columns = r.rounding
	}
	for _, i := range columns {
		v := &row.Cells[i]
		if textform.IsNil(v) {
			continue
		}
		held, whole := r.Fit(r.checker, i, v)
		if whole {
			continue
		}
		if refused = r.AddMisfit(i, rest.NameOf(row, i, r.names[i]), v); refused != nil {
			return refused
		}
		*v = held
	}
	row.Cells[r.column], refused = r.EndRow(row.Fields)
	return refused
}

// addTo lets a preview fill the rest column of each row.
func (r *fileRest) addTo(p *sinks.Preview) {
	line := p.Line
	p.Line = func(dst []byte, row *sinks.Row) ([]byte, error) {
		r.Reset()
		if refused := r.fillRow(row); refused != nil {
			return dst, refused
		}
		return line(dst, row)
	}
}
