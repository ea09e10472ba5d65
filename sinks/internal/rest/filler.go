package rest

import (
	"forebay/internal/typed"
)

// Checker compares values with the columns of a file. No value is nil, and none is changed.
type Checker interface {
	// MayRound is false if Rounds is false for every value.
	MayRound(column int) bool
	// Rounds tells whether a column drops digits of a value that it takes.
	Rounds(column int, v *typed.Value) bool
	// Fit returns what a column takes of a value: all, a part or nil. whole is true if nothing is
	// lost.
	Fit(column int, v *typed.Value) (held typed.Value, whole bool)
}

// Filler makes the objects for the rows of one record, and remembers the misfits in them. One
// goroutine uses it at a time.
type Filler struct {
	// Optimistic leaves it to the encoder to find the values that a column refuses. That spares
	// each value a second conversion. After a refusal, the caller tries the record again without.
	Optimistic bool
	// Misfits lists the column of each one since Reset.
	Misfits []int

	objects Builder
}

// Reset begins a record.
func (f *Filler) Reset() {
	f.objects.Reset()
	f.Misfits = f.Misfits[:0]
}

// Fit is [Checker.Fit], as far as Optimistic asks for it.
func (f *Filler) Fit(c Checker, column int, v *typed.Value) (held typed.Value, whole bool) {
	if f.Optimistic {
		return *v, !c.Rounds(column, v)
	}
	return c.Fit(column, v)
}

// AddMisfit adds an unconverted value that its column does not hold. An error refuses the record.
func (f *Filler) AddMisfit(column int, name []byte, v *typed.Value) error {
	f.Misfits = append(f.Misfits, column)
	return f.objects.Add(name, v)
}

// Add adds an unconverted value that has no column. An error refuses the record.
func (f *Filler) Add(name []byte, v *typed.Value) error { return f.objects.Add(name, v) }

// AddFields adds fields that have no column. An error refuses the record.
func (f *Filler) AddFields(fields []typed.Field) error {
	for i := range fields {
		if err := f.objects.Add(fields[i].Name, &fields[i].Value); err != nil {
			return err
		}
	}
	return nil
}

// Take ends a row and returns its object, as [Builder.Take] does.
func (f *Filler) Take() typed.Value { return f.objects.Take() }

// EndRow adds the fields without a column, and returns the row's object.
func (f *Filler) EndRow(unused []typed.Field) (_ typed.Value, refused error) {
	if err := f.AddFields(unused); err != nil {
		return typed.Value{}, err
	}
	return f.Take(), nil
}
