package sqlite

import (
	"database/sql"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/crosstest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func TestAcrossFormats(t *testing.T) {
	crosstest.Run(t, crosstest.Seeds{Count: 4}, crosstest.SQL(func(t *testing.T) (*sql.DB, crosstest.SQLBuilder) {
		path := dbPath(t)
		db, err := openDB("file:" + path)
		sqltest.Must(t, err)
		t.Cleanup(func() { sqltest.Must(t, db.Close()) })
		return db, func(target sqlsink.Target, env sinks.Env) (sinks.Sink, error) {
			settings := Kind().Defaults().(*Settings)
			settings.Path, settings.Target = path, target
			return settings.New(env)
		}
	}))
}
