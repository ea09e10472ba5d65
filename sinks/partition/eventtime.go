package partition

import (
	"fmt"
	"slices"
	"time"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/textform"
)

// eventTime is the column that takes the place of the record's timestamp.
type eventTime struct {
	name    string
	column  int
	instant typed.Type
	// stored has the class Null unless the files hold the column as a date or a time.
	stored typed.Type
}

// TimeFrom returns a Template whose dates and times are those of one of the mapping's columns.
func (t *Template) TimeFrom(name string, columns []string) (*Template, error) {
	with := *t
	with.event = &eventTime{name: name, column: slices.Index(columns, name), instant: sinks.TypeOf(sinks.KindMicros)}
	if with.event.column < 0 {
		return nil, fmt.Errorf("refers to %q, which is not in mapping.columns: add that column, with a type or a unit", name)
	}
	return &with, nil
}

// StoredAs returns a Template that reads the column of [Template.TimeFrom] as files do that hold
// it in the given class. So a row's folder agrees with its value.
func (t *Template) StoredAs(class sinks.Class) *Template {
	kind, ok := map[sinks.Class]string{typed.Time: sinks.KindMicros, typed.Local: sinks.KindLocal, typed.Date: sinks.KindDate}[class]
	if !ok || t.event == nil {
		return t
	}
	with, event := *t, *t.event
	with.event, event.stored = &event, sinks.TypeOf(kind)
	return &with
}

// moment is the time of a row, and the zone in which it is read. The zero value is no time.
type moment struct {
	milli int64
	zone  *time.Location
}

func (t *Template) momentOf(row *sinks.Row) (moment, error) {
	switch {
	case row == nil:
		return moment{}, nil
	case t.event == nil:
		return moment{row.Record.Timestamp, t.zone}, nil
	}
	cells, err := row.Typed()
	if err != nil {
		return moment{}, err
	}
	v := cells[t.event.column]
	switch err := t.toTime(&v); {
	case err != nil:
		return moment{}, fmt.Errorf("timeColumn %q: %w", t.event.name, err)
	case v.IsNil() || v.IsInfinite():
		return moment{}, nil
	case v.Class == typed.Date:
		return moment{v.Int * 24 * time.Hour.Milliseconds(), time.UTC}, nil
	case v.Class == typed.Time:
		return moment{v.Time().UnixMilli(), t.zone}, nil
	}
	return moment{v.Time().UnixMilli(), time.UTC}, nil // no zone moves a date or a local time
}

// toTime makes v nil, an instant, a local time or a date.
func (t *Template) toTime(v *typed.Value) error {
	form := &t.columns[t.event.column]
	bare := v.IsNumber() && form.Rules.Unit == ""
	if err := t.event.convert(form, v); err != nil || !bare || v.Class == typed.Date {
		return err
	}
	if unit := typed.LikelyUnit(v.Time().UnixMilli()); unit != "" && unit != typed.Millis {
		return fmt.Errorf("the timestamp does not appear to be in milliseconds: set the column's unit, such as unit = %q", unit)
	}
	return nil
}

func (e *eventTime) convert(form *textform.Column, v *typed.Value) error {
	if e.stored.Class != typed.Null && !textform.IsNil(v) && v.Class != typed.Unchanged {
		return typed.Convert(&e.stored, &form.Rules, v)
	}
	if err := form.Convert(v); err != nil || v.IsNil() || v.Class == typed.Local || v.Class == typed.Date {
		return err
	}
	if v.Class == typed.Text {
		if parsed, ok := typed.ParseTime(v.Bytes); ok && parsed.Class == typed.Date {
			*v = parsed
			return nil
		}
	}
	return typed.Convert(&e.instant, &form.Rules, v)
}
