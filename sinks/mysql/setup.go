package mysql

import (
	"strings"

	"forebay/sinks/sqlsink"
)

var _ sqlsink.Granter = (*dialect)(nil)

// Admit implements [sqlsink.Granter]. user may be NAME@HOST.
func (d *dialect) Admit(user string) (grantee string, first sqlsink.Script, err error) {
	config, err := d.settings.driverConfig(d.env)
	if err != nil {
		return "", nil, err
	}
	host := "%"
	if at := strings.LastIndexByte(user, '@'); at >= 0 {
		user, host = strings.Trim(user[:at], "'`"), strings.Trim(user[at+1:], "'`")
	}
	if user == "" {
		user = config.User
	}
	if user == "" { // the grants would go to the anonymous account
		return "", nil, sqlsink.Bad("dsn", "does not specify a user: add one to the DSN, or pass --user")
	}
	grantee = quote(user) + "@" + quote(host)
	return grantee, sqlsink.Script{{
		Comment: "Run this script as an administrator. The account " + grantee + " must already exist.\n" +
			"To generate the script for another account, pass --user NAME@HOST.",
		SQL: "USE " + quote(config.DBName),
	}}, nil
}

// GrantBeyondRows implements [sqlsink.Granter].
func (d *dialect) GrantBeyondRows(table, grantee string) sqlsink.Script {
	if !d.settings.AddColumns {
		return nil
	}
	return sqlsink.Script{{Comment: "addColumns requires the ALTER privilege.", SQL: "GRANT ALTER ON " + quote(table) + " TO " + grantee}}
}
