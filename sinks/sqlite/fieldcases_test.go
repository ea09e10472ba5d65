package sqlite

import (
	"testing"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func TestFieldCases(t *testing.T) {
	path := dbPath(t)
	db, err := openDB("file:" + path + "?_pragma=busy_timeout(60000)")
	sqltest.Must(t, err)
	defer func() { _ = db.Close() }()
	sqltest.FieldCases{DB: &sqltest.DB{SQL: db}, New: func(target sqlsink.Target, env sinks.Env) (sinks.Sink, error) {
		settings := &Settings{Path: path, Target: target}
		if _, err := settings.Check(t.Context(), env); err != nil {
			return nil, err
		}
		return settings.New(env)
	}}.Run(t)
}
