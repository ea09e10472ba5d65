package rest

import (
	"forebay/internal/typed"
)

// Checker compares values with the columns of a file. Its methods never receive a nil value, and
// must not change a value.
type Checker interface {
	// MayRound is false if Rounds is false for every value.
	MayRound(column int) bool
	// Rounds reports whether a column drops digits of a value that it accepts.
	Rounds(column int, v *typed.Value) bool
	// Fit returns as much of a value as a column can store: all of it, a part, or nil. whole is
	// true if nothing is lost.
	Fit(column int, v *typed.Value) (held typed.Value, whole bool)
}

// Filler builds the rest objects for the rows of one record, and remembers the misfits, which are
// the values that their columns cannot store. It is not safe for concurrent use.
type Filler struct {
	// Optimistic lets the encoder find the values that a column refuses, which avoids converting
	// each value twice. After a refusal, the caller retries the record with Optimistic set to
	// false.
	Optimistic bool
	// Misfits lists the column of each misfit since the last Reset.
	Misfits []int

	objects Builder
}

// Reset begins a record.
func (f *Filler) Reset() {
	f.objects.Reset()
	f.Misfits = f.Misfits[:0]
}

// Fit calls [Checker.Fit]. If Optimistic is set, it only checks whether the value would be rounded.
func (f *Filler) Fit(c Checker, column int, v *typed.Value) (held typed.Value, whole bool) {
	if f.Optimistic {
		return *v, !c.Rounds(column, v)
	}
	return c.Fit(column, v)
}

// AddMisfit adds an unconverted value that its column cannot store. An error refuses the record.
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
