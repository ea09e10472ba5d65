package mysql

import (
	"context"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/rights"
	"forebay/sinks/sqlsink"
)

// Numbers of the errors for a missing right.
const (
	errTableDenied  = 1142
	errColumnDenied = 1143
)

var (
	_ rights.Server = (*dialect)(nil)
	_ rights.Asker  = (*conn)(nil)
)

// HostsAndDatabase implements [rights.Server].
func (d *dialect) HostsAndDatabase() (hosts []string, database string) {
	config, err := d.settings.driverConfig(d.env)
	if err != nil {
		return nil, ""
	}
	return []string{config.Addr}, config.DBName
}

// CheckDatabase implements [rights.Asker].
func (c *conn) CheckDatabase(ctx context.Context, about preflight.Subject, _ string) bool {
	rows, err := c.Query(ctx, "SELECT CURRENT_USER(), @@read_only")
	if err != nil {
		about.Fail(err)
		return false
	}
	about.OKf("connected to server version %s as user %s", c.version, rows[0][0])
	if readOnly := rows[0][1]; readOnly != "0" && readOnly != "OFF" {
		about.Failf("is read-only: use the address of the primary")
		return false
	}
	return true
}

// AskRights implements [rights.Asker]. The server checks the rights of a statement when it is
// prepared, before it looks for the table. That covers roles and wildcards. None is executed.
func (c *conn) AskRights(ctx context.Context, table string, wanted []rights.Right) (answer rights.Answer, _ error) {
	name := quote(table)
	_, err := c.Query(ctx, "SELECT 1 FROM "+name+" LIMIT 0")
	answer.Exists, answer.Hidden = err == nil, numberOf(err) == errTableDenied
	if err != nil && !answer.Hidden && !sqlsink.NoTable.Is(err) {
		return answer, err
	}
	statements := map[rights.Right]string{
		rights.Select: "SELECT 1 FROM " + name,
		rights.Insert: "INSERT INTO " + name + " () VALUES ()",
		rights.Update: "UPDATE " + name + " SET forebay_check = 1",
		rights.Delete: "DELETE FROM " + name,
		rights.Create: "CREATE TABLE " + name + " (forebay_check INT)",
	}
	for _, right := range wanted {
		if (right == rights.Create && answer.Exists) || (right == rights.Alter && answer.Hidden) {
			continue
		}
		if right == rights.Alter {
			err = c.askToAlter(ctx, table, &answer)
		} else {
			err = c.prepareFor(ctx, right, statements[right], &answer)
		}
		if err != nil {
			return answer, err
		}
	}
	return answer, nil
}

func (c *conn) prepareFor(ctx context.Context, right rights.Right, statement string, answer *rights.Answer) error {
	err := c.Exec(ctx, "PREPARE forebay FROM ?", statement)
	switch numberOf(err) {
	case errTableDenied, errNoAccess:
		answer.Denied = append(answer.Denied, right)
	case errColumnDenied:
		answer.Unknown = append(answer.Unknown, right)
	}
	return unlessRefused(err) // such as for the missing table, or the made-up column
}

// alterSQL finds the user's own grants of ALTER. It misses those of roles.
const alterSQL = `SELECT 1 FROM (
	SELECT grantee, privilege_type FROM information_schema.USER_PRIVILEGES
	UNION SELECT grantee, privilege_type FROM information_schema.SCHEMA_PRIVILEGES WHERE DATABASE() LIKE table_schema
	UNION SELECT grantee, privilege_type FROM information_schema.TABLE_PRIVILEGES WHERE table_schema = DATABASE() AND table_name = ?
) p WHERE privilege_type = 'ALTER' AND CAST(REPLACE(grantee, '''', '') AS BINARY) = CAST(CURRENT_USER() AS BINARY)`

// askToAlter reads the grants, because preparing an ALTER TABLE checks no right.
func (c *conn) askToAlter(ctx context.Context, table string, answer *rights.Answer) error {
	rows, err := c.Query(ctx, alterSQL, table)
	if len(rows) == 0 {
		answer.Unknown = append(answer.Unknown, rights.Alter)
	}
	return unlessRefused(err)
}
