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
		return "", nil, sqlsink.Bad("dsn", "names no user: give one there, or with --user")
	}
	grantee = quote(user) + "@" + quote(host)
	return grantee, sqlsink.Script{{
		Comment: "Run this as an administrator. The account " + grantee + " must exist; --user NAME@HOST names another.",
		SQL:     "USE " + quote(config.DBName),
	}}, nil
}

// GrantBeyondRows implements [sqlsink.Granter].
func (d *dialect) GrantBeyondRows(table, grantee string) sqlsink.Script {
	if !d.settings.AddColumns {
		return nil
	}
	return sqlsink.Script{{Comment: "For addColumns.", SQL: "GRANT ALTER ON " + quote(table) + " TO " + grantee}}
}
