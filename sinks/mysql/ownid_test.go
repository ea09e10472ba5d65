package mysql

import (
	"testing"

	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/dumptest"
	"forebay/sinks/sqlsink/sqltest"
)

func TestColumnNamedLikeTheSinksOwnID(t *testing.T) {
	d := flavor(testserver.MariaDB(t, testserver.Options{})).New(t)
	err := d.Sink(t, sqltest.Raw(), "forebay_id=offset").Open(t.Context(), sqltest.Identity(1, 1))
	dumptest.Says(t, err, "Duplicate column name")
	if !sinks.IsPermanent(err) {
		t.Errorf("the error is temporary: %v", err)
	}
}
