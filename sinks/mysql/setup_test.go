package mysql

import (
	"testing"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func restricted(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE USER restricted@'127.0.0.1'")
	const generated = "a bigint AUTO_INCREMENT PRIMARY KEY, b bigint DEFAULT 1"
	d.Restricted(t, "restricted@127.0.0.1", generated, func(target sqlsink.Target) sinks.Settings {
		return &Settings{DSN: setting.Secret("restricted@tcp(" + d.Addr + ")/" + d.Space), Target: target}
	})
}
