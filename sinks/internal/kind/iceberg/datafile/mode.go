package datafile

import (
	"fmt"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
)

// Mode determines whether a record appends a row or updates the row of its key.
type Mode string

// The values of Mode. The empty string means Insert.
const (
	Insert Mode = "insert"
	Upsert Mode = "upsert"
)

// Absent determines what an upsert does to a column whose field is missing from the record.
type Absent string

// The values of Absent. The empty string means Reset, and also raises a notice when a column is
// reset.
const (
	Keep  Absent = "keep"
	Reset Absent = "reset"
)

// ModeKeys contains the settings for upserts. They have the same meaning as in the SQL sinks.
type ModeKeys struct {
	Mode Mode `toml:"mode,omitempty" since:"0.5"`
	// Key defaults to the table's identifier fields.
	Key            []string `toml:"key,omitempty" since:"0.5"`
	Version        string   `toml:"version,omitempty" since:"0.5"`
	DeleteOnNil    bool     `toml:"deleteOnNil,omitempty" since:"0.5"`
	SoftDelete     string   `toml:"softDelete,omitempty" since:"0.6"`
	Absent         Absent   `toml:"absent,omitempty" since:"0.5"`
	IgnoreEventKey bool     `toml:"ignoreEventKey,omitempty" since:"0.5"`
}

// DeleteRules implements [sinks.DeleteSettings].
func (m *ModeKeys) DeleteRules() sinks.DeleteRules {
	byArrival := m.Upserts() && (m.Version == "" || m.DeleteOnNil)
	return sinks.DeleteRules{OnNil: m.DeleteOnNil, OfEvents: m.Upserts(), SoftDelete: m.SoftDelete, ByArrival: byArrival}
}

// Upserts reports whether the table has one row for each key.
func (m *ModeKeys) Upserts() bool { return m.Mode == Upsert }

func (m *ModeKeys) validateMode(fields bool, report setting.Report) {
	if m.Mode != "" {
		setting.OneOf(report, "mode", m.Mode, Insert, Upsert)
	}
	if !m.Upserts() {
		m.forbidUpsertKeys(report)
		return
	}
	if len(m.Key) == 0 && !fields {
		report("key", `%v with mode = "upsert", such as ["id"]`, setting.ErrRequired)
	}
	if slices.ContainsFunc(m.Key, func(name string) bool { return strings.EqualFold(name, m.Version) }) {
		report("version", "column %q is already part of the key", m.Version)
	}
	if m.Absent == "" {
		return
	}
	if !fields {
		report("absent", "requires fields or unwrap in the mapping; without them, an upsert sets only the mapping's columns")
		return
	}
	setting.OneOf(report, "absent", m.Absent, Keep, Reset)
}

func (m *ModeKeys) forbidUpsertKeys(report setting.Report) {
	forbid := func(key string, given bool) {
		if given {
			report(key, `requires mode = "upsert"`)
		}
	}
	forbid("key", len(m.Key) > 0)
	forbid("version", m.Version != "")
	forbid("deleteOnNil", m.DeleteOnNil)
	forbid("softDelete", m.SoftDelete != "")
	forbid("absent", m.Absent != "")
	forbid("ignoreEventKey", m.IgnoreEventKey)
}

// markKeyAndVersion marks the columns that the key and version settings list.
func (l *layout) markKeyAndVersion() (errs []error) {
	find := func(key, name string) *source {
		c, err := l.name(name)
		switch {
		case err != nil:
			errs = append(errs, badKey(key, "%w", err))
			return new(source)
		case l.rest != nil && c == l.cells[l.rest.Index]:
			errs = append(errs, badKey(key, "column %q cannot be used here, because it is the mapping.rest column", name))
		case c.key:
			errs = append(errs, badKey(key, "column %q is already part of the key", name))
		}
		return c
	}
	for i, name := range l.Key {
		key := fmt.Sprintf("key[%d]", i)
		c := find(key, name)
		c.key = true
		if err := checkKeyType(name, c.typ); err != nil {
			errs = append(errs, badKey(key, "%w", err))
		}
	}
	if l.Version != "" {
		find("version", l.Version).version = true
	}
	return errs
}

// warnOfExpressions warns about computed columns, because absent = "keep" does not apply to them.
func (l *layout) warnOfExpressions() {
	if l.Absent != Keep || l.isCopy {
		return
	}
	for _, c := range l.cells {
		if len(c.Reads) > 0 && !c.key && !c.version {
			l.warnings = append(l.warnings, bykey.ExpressionWarning(c.Name))
		}
	}
}

// rowsFor returns a row buffer whose options describe this sink to the mapper. b is nil if the
// table does not exist.
func (l *layout) rowsFor(b *binding) sinks.Rows {
	rows := sinks.Rows{ColumnsOnly: !l.storesRawRecord, FillsRest: true, Keyed: l.Upserts(), DeleteOnNil: l.DeleteOnNil, KeyNames: l.Key}
	for _, c := range l.cells {
		rows.Key = append(rows.Key, c.key)
	}
	l.deleteVersion.Request(&rows)
	if b == nil {
		return rows
	}
	rows.KeyNames = nil
	for _, i := range b.key {
		c := b.columns[i]
		rows.KeyNames = append(rows.KeyNames, c.from.Name)
		if c.cell >= 0 {
			rows.Key[c.cell] = true
		}
	}
	return rows
}
