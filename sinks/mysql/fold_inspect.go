package mysql

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"forebay/sinks/sqlsink"
)

// sensitivity says what a table can notice of the updates that lead to a total.
type sensitivity uint8

const (
	uninspected sensitivity = iota
	seesResult
	// seesAnyChange means a column with ON UPDATE CURRENT_TIMESTAMP.
	seesAnyChange
	seesEachUpdate
)

// readsRows matches the parts of SHOW CREATE TABLE that read a row's values. A false match, such
// as in a comment, only prevents a fold.
var readsRows = regexp.MustCompile("(?m)" + strings.Join([]string{
	"^  `[^`]*`.*`", // a column names another: in its expression, its default or its CHECK
	"^  CONSTRAINT ",
	`KEY .*[(,]\(`, // an index on an expression
	"^  PERIOD FOR ",
	"WITH SYSTEM VERSIONING",
	"(?i:swe7)", // the one character set that lacks some of ASCII
}, "|"))

// inspect finds the sensitivity of a table in which Describe has seen no trigger. If the user may
// not see enough, it assumes the worst.
func (c *conn) inspect(ctx context.Context, stored *sqlsink.Stored) (sensitivity, error) {
	made, err := c.Query(ctx, "SHOW CREATE TABLE "+quote(stored.Name))
	if err != nil || len(made) == 0 || readsRows.MatchString(made[0][1]) {
		return seesEachUpdate, unlessRefused(err)
	}
	if sees, err := seesTriggers(ctx, c, stored); !sees {
		return seesEachUpdate, err
	}
	if strings.Contains(made[0][1], " ON UPDATE ") {
		return seesAnyChange, nil
	}
	return seesResult, nil
}

// seesTriggers reports whether Describe would have found the triggers of a table.
func seesTriggers(ctx context.Context, c *conn, stored *sqlsink.Stored) (bool, error) {
	grants, err := c.Query(ctx, "SHOW GRANTS")
	return err == nil && showsTriggers(slices.Concat(grants...), c.database, stored.Name), unlessRefused(err)
}

var triggerPrivilege = regexp.MustCompile(`^(GRANT|REVOKE) (?:.*, )?(?:TRIGGER|ALL PRIVILEGES)(?:, .*)? ON (.*) (?:TO|FROM) `)

// showsTriggers tells whether the lines of SHOW GRANTS give the privilege TRIGGER on a table.
// MySQL hides the triggers from other users, although their statements fire them.
func showsTriggers(grants []string, database, table string) (granted bool) {
	schema := quote(database)
	objects := []string{"*.*", schema + ".*", strings.ReplaceAll(schema, "_", `\_`) + ".*", schema + "." + quote(table)}
	for _, line := range grants {
		match := triggerPrivilege.FindStringSubmatch(line)
		if match == nil || !slices.Contains(objects, match[2]) {
			continue
		}
		if match[1] == "REVOKE" {
			return false
		}
		granted = true
	}
	return granted
}
