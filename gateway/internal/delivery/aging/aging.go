// Package aging decides whether a record is older than its sink's setting expiresAfter. The audit and
// all repairs use this one definition. ../deletions/DESIGN.md explains how they apply it.
package aging

import (
	"context"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
)

// Age is the verdict on one record.
type Age uint8

// The ages. Only Expired allows a row to be missing.
const (
	Current Age = iota
	Expired
	// Unstated means that the record does not set the column, so a row may keep its earlier time.
	Unstated
)

// Rule says which records have expired at one moment. With the zero value, none has. A rewind stores it.
type Rule struct {
	// Before is the cutoff, in Unix milliseconds.
	Before int64 `json:"before"`
	// By is the setting expiresBy.
	By string `json:"by,omitempty"`
}

// RuleOf returns the rule of a sink's settings.
func RuleOf(settings *config.Sink, now time.Time) Rule {
	cutoff := now.Add(-time.Duration(settings.ExpiresAfter)).UnixMilli()
	if settings.ExpiresAfter == 0 || cutoff <= 0 {
		return Rule{}
	}
	return Rule{Before: cutoff, By: settings.ExpiresBy}
}

// Applies reports whether any record can have expired.
func (r Rule) Applies() bool { return r.Before > 0 }

// Clock reads the times of a sink's records, for one goroutine. For a nil Clock, every record is current.
type Clock struct {
	cutoff int64
	// mapper is nil if the time is the record's timestamp.
	mapper sinks.Mapper
	// column is the setting expiresBy, and folded is that name without case and underscores.
	column, folded string
	// index is that of the column in the mapping, or -1 if a field fills the column.
	index int
	rows  sinks.Rows
	// hasRows and hasColumn say what the records so far have produced.
	hasRows, hasColumn bool
	// unreadable is the first reason why the column had no usable time.
	unreadable error
}

// NewClock returns nil unless the rule applies. It uses only the mapping of the settings, and may ask the
// schema registry.
func NewClock(ctx context.Context, settings *config.Sink, rule Rule) (c *Clock, err error) {
	if !rule.Applies() || (rule.By != "" && settings.Mapping == nil) {
		return c, nil
	}
	c = &Clock{cutoff: rule.Before, column: rule.By, rows: sinks.Rows{Keyed: true, ColumnsOnly: true, IgnoresTaken: true, FillsRest: true}}
	if c.column == "" {
		return c, nil
	}
	c.folded = typed.Fold(c.column)
	if c.mapper, err = sinkbuild.WholeMapper(ctx, *settings); err != nil {
		return nil, fmt.Errorf("preparing to read the column in expiresBy: %w", err)
	}
	c.index = slices.IndexFunc(c.mapper.Columns(), c.isColumn)
	return c, nil
}

// isColumn accepts the same spellings as a table does for its fields.
func (c *Clock) isColumn(name string) bool {
	return name == c.column || typed.Fold(name) == c.folded
}

// AgeOf never reports a record without a usable time as expired. An error says nothing about the record.
func (c *Clock) AgeOf(ctx context.Context, rec *record.Record) (Age, error) {
	switch {
	case c == nil:
		return Current, nil
	case c.mapper == nil && rec.Timestamp <= 0:
		return Current, nil
	case c.mapper == nil:
		return c.ageAt(rec.Timestamp), nil
	}
	if _, err := sinks.ApplyAll(ctx, c.mapper, rec, &c.rows); err != nil {
		return Current, fmt.Errorf("reading the column in expiresBy: %w", err)
	}
	if len(c.rows.List) == 0 || c.rows.List[0].Delete {
		return Unstated, nil
	}
	value := c.valueIn(&c.rows.List[0])
	c.hasRows = true
	c.hasColumn = c.hasColumn || value.Class != typed.Absent
	switch value.Class {
	case typed.Absent, typed.Unchanged:
		return Unstated, nil
	case typed.Null:
		return Current, nil
	}
	at, err := c.timeOf(value)
	if err != nil {
		if c.unreadable == nil {
			c.unreadable = err
		}
		return Current, nil
	}
	return c.ageAt(at), nil
}

func (c *Clock) ageAt(millis int64) Age {
	if millis < c.cutoff {
		return Expired
	}
	return Current
}

func (c *Clock) valueIn(row *sinks.Row) typed.Value {
	if c.index >= 0 {
		return row.Cells[c.index]
	}
	if i := slices.IndexFunc(row.Fields, func(f typed.Field) bool { return c.isColumn(string(f.Name)) }); i >= 0 {
		return row.Fields[i].Value
	}
	return typed.Value{Class: typed.Absent}
}

// timeOf returns Unix milliseconds. A date counts from its start, as it does in a comparison in SQL.
func (c *Clock) timeOf(v typed.Value) (int64, error) {
	const millisPerDay = 24 * 60 * 60 * 1000
	if v.Class == typed.Date {
		return min(max(v.Int, -1<<30), 1<<30) * millisPerDay, nil
	}
	rules := sinks.RulesOf(c.mapper, c.index)
	rules.Strict = true // to guess the unit of a number would make every row expire if it counts seconds
	err := typed.Convert(&typed.Type{SQL: "timestamp", Class: typed.Time, Places: 6, NonFinite: true, AnyYear: true}, &rules, &v)
	return v.Int / 1000, err
}

// Warning says in whole sentences why the column has given no time for some records, or returns "".
func (c *Clock) Warning() string {
	switch {
	case c == nil:
		return ""
	case c.unreadable != nil:
		return fmt.Sprintf("Some records never expire, because their column %q in expiresBy is not a time: %v.", c.column, c.unreadable)
	case c.hasRows && !c.hasColumn:
		return fmt.Sprintf("No record has expired, because none has the column %q in expiresBy. Check its spelling.", c.column)
	}
	return ""
}
