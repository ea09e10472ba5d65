package sqlsink_test

import (
	"errors"
	"testing"

	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
)

// outsideDialect stands for a dialect of another module. It has only what New calls.
type outsideDialect struct {
	sqlsink.Dialect
	traits sqlsink.Traits
}

func (d outsideDialect) Traits() sqlsink.Traits { return d.traits }
func (outsideDialect) CheckName(string) error   { return nil }
func (outsideDialect) Type(*sqlsink.Column, string) (sqlsink.Type, error) {
	return sqlsink.Type{SQL: "text", Class: sqlsink.Text}, nil
}

func TestPartialUpdatesNeedADialectThatDeclaresThem(t *testing.T) {
	program, err := mapping.Compile(mapping.Config{Fields: "json"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name     string
		absent   sqlsink.Absent
		preserve []string
		refused  string
	}{
		{name: "default"},
		{name: "reset", absent: sqlsink.Reset},
		{name: "keep", absent: sqlsink.Keep, refused: "absent"},
		{name: "preserve", preserve: []string{"since"}, refused: "preserve"},
	} {
		t.Run(c.name, func(t *testing.T) {
			refusedKey := func(traits sqlsink.Traits) string {
				target := sqlsink.Target{Table: "t", Mode: sqlsink.Upsert, Absent: c.absent, Preserve: c.preserve}
				_, err := sqlsink.New(sqlsink.Config{Target: target, Dialect: outsideDialect{traits: traits}, Mapper: program})
				if bad, ok := errors.AsType[*sinks.SettingError](err); ok {
					return bad.Key
				} else if err != nil {
					t.Fatal(err)
				}
				return ""
			}
			if got := refusedKey(sqlsink.Traits{}); got != c.refused {
				t.Errorf("an undeclared dialect refuses %q, want %q", got, c.refused)
			}
			if got := refusedKey(sqlsink.Traits{PartialUpdates: true}); got != "" {
				t.Errorf("a dialect with partial updates refuses %q", got)
			}
		})
	}
}
