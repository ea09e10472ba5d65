package sqlite

import (
	"testing"

	"forebay/sinks/internal/replica/replicatest"
)

func TestPrepareAndCutOver(t *testing.T) {
	path := dbPath(t)
	run(t, path, "CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT, note TEXT)", "create  unique index email on users (lower(email)) -- one each",
		"CREATE TRIGGER touch AFTER INSERT ON users BEGIN\nUPDATE users SET note = 'touched' WHERE id = NEW.id;\nEND",
		"CREATE TABLE cards (id INTEGER PRIMARY KEY, holder INTEGER REFERENCES users ON DELETE CASCADE)")
	const definitions = "SELECT rtrim(sql, char(10)) FROM sqlite_schema WHERE tbl_name = 'users' ORDER BY name"
	before := query(t, path, definitions)
	c := replicatest.New(t, &Settings{Path: path, Target: replicatest.Target(true)}).Open()
	replicatest.Contains(t, c.Validate(), `warning table "users" has trigger "touch"`)
	c.Warns("constraintsActive users", "uniqueIndex users")

	script := c.Prepare()
	run(t, path, script)
	replicatest.Contains(t, c.Prepare(), "nothing to do")
	c.Apply(`c cards 1 "holder":9`, `c users 1 "email":"a"`, `c users 2 "email":"a"`, `u users 1 "email":"b"`)
	expect(t, path, "SELECT * FROM users", "1|b|<nil>\n2|a|<nil>")
	c.Warns()

	run(t, path, replicatest.Cutover(script))
	expect(t, path, definitions, before)
	c.Refuse(`c users 3 "email":"a"`, "forebay sinks prepare")
}

func TestPrepareLeavesAConstraintOfTheTableToTheOperator(t *testing.T) {
	path := dbPath(t)
	run(t, path, "CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT UNIQUE)")
	c := replicatest.New(t, &Settings{Path: path, Target: replicatest.Target(true)})
	replicatest.Contains(t, c.Prepare(), `Table "users" has a UNIQUE constraint on ["email"]`)
}
