package mysql

import (
	"testing"

	"github.com/go-sql-driver/mysql"

	"forebay/sinks/sqlsink"
)

func TestContentionForATableIsALockWait(t *testing.T) {
	for name, number := range map[string]uint16{"a lock timeout": 1205, "a concurrent ALTER": 1684} {
		for _, writing := range []bool{false, true} {
			if err := classify(t.Context(), &mysql.MySQLError{Number: number}, writing); !sqlsink.LockWait.Is(err) {
				t.Errorf("%s, writing=%t: got %v, want a lock wait", name, writing, err)
			}
		}
	}
}
