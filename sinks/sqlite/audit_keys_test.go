package sqlite

import (
	"testing"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func TestAnAuditFindsRowsByKey(t *testing.T) {
	types := map[string][]string{
		"TEXT": {"a", "A", "it's", "", "é\x00b"}, "INTEGER": {"-9223372036854775808", "007"}, "BLOB": {"a", "", "\x00"},
		"real": {"0.1", "2"}, "ANY": {"1", "a"},
	}
	sqltest.FindsKeys(t, types, func(target sqlsink.Target, env sinks.Env) (sinks.Sink, error) {
		return (&Settings{Path: dbPath(t), Target: target}).New(env)
	})
}
