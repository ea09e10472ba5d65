package preflight

import "context"

// outlineRequest turns a call of [Checker.Plan] into a request for the outlines of the sink's tables.
type outlineRequest struct {
	isAnswered bool
	tables     []Outline
	err        error
}

// Outlines describes those of a sink's tables or indexes that exist. topics has Kafka's names of the
// sink's topics. ok is false if the checker is nil, or has no tables to describe.
func Outlines(ctx context.Context, c Checker, topics []string) (_ []Outline, ok bool, _ error) {
	var request outlineRequest
	if c != nil {
		_ = c.Plan(ctx, Sample{Topics: topics, outlines: &request}, new(SinkPlan)) // the request has the result
	}
	return request.tables, request.isAnswered, request.err
}

// AnswerOutlines calls outline and returns true if a sample comes from [Outlines]. [Checker.Plan] then
// has nothing more to do.
func AnswerOutlines(ctx context.Context, s Sample, outline func(ctx context.Context, topics []string) ([]Outline, error)) bool {
	if s.outlines != nil {
		s.outlines.isAnswered = true
		s.outlines.tables, s.outlines.err = outline(ctx, s.Topics)
	}
	return s.outlines != nil
}

// Outline describes an existing table or index, so that the rules which hide fields can be
// compared with it.
type Outline struct {
	Name    string
	Columns []ColumnOutline

	// The following fields are zero if the table does not keep rows by key.

	// Key names the fields or the mapping's columns that identify a row.
	Key []string
	// RefusesHiddenKey is true if the sink refuses a record whose key is masked or removed.
	RefusesHiddenKey bool
	HasRows          bool
	// SomeKey is the text of any one row's key, or "" if that is unknown. It must not be shown.
	SomeKey string
	// Emptying tells the operator how to delete all rows, as in "run `DELETE FROM t`". It is "" if
	// a repair with --apply empties the table.
	Emptying string
	// IsUnchecked is true if a resume needs --accept-repeats even though the table is empty.
	IsUnchecked bool
}

// ColumnOutline is a column of an [Outline].
type ColumnOutline struct {
	// Field is the name of the field that fills the column.
	Name, Field, Type string
	// Accepts reports whether the sink could store a text in the column. It does no I/O.
	Accepts func(text string) bool
}
