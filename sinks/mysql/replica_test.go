package mysql

import (
	"net"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/setting"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/replica/replicatest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func TestReplica(t *testing.T) {
	for name, start := range map[string]func(testing.TB, testserver.Options) *testserver.Server{"MySQL": testserver.MySQL, "MariaDB": testserver.MariaDB} {
		t.Run(name, func(t *testing.T) {
			f := flavor(start(t, testserver.Options{}))
			t.Run("ForeignKeys", func(t *testing.T) { replicaForeignKeys(t, f.New(t)) })
			t.Run("SharedConnection", func(t *testing.T) { replicaSharedConnection(t, f.New(t)) })
			t.Run("Prepare", func(t *testing.T) { prepareAndCutOver(t, f.New(t)) })
			t.Run("Collation", func(t *testing.T) { keyCollation(t, f.New(t)) })
		})
	}
}

func settingsAs(d *sqltest.DB, user string, target sqlsink.Target) *Settings {
	return &Settings{DSN: setting.Secret(user + "@tcp(" + d.Addr + ")/" + d.Space), Target: target}
}

func pipeToClient(t *testing.T, d *sqltest.DB, script string) string {
	t.Helper()
	host, port, _ := net.SplitHostPort(d.Addr)
	return replicatest.Pipe(t, script, testserver.Program(t, "mariadb"), "--no-defaults", "-h", host, "-P", port, "-u", "root", d.Space)
}

func replicaForeignKeys(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE teams (id INT PRIMARY KEY)", "CREATE TABLE members (id INT PRIMARY KEY, team INT, FOREIGN KEY (team) REFERENCES teams (id) ON DELETE CASCADE)")
	replicatest.Contains(t, replicatest.New(t, settingsAs(d, "root", replicatest.Target(false))).Validate(),
		`warning table "members" has foreign key`, `warning table "teams" has foreign key`)
	c := replicatest.New(t, settingsAs(d, "root", replicatest.Target(true))).Open()
	c.Connector = "mysql"
	c.Apply(`r members 1 "team":1`, "r teams 1")
	c.Apply("d teams 1")
	d.Expect(t, "SELECT * FROM members", "1|1")
	c.Warns("unloggedCascades members")
}

func replicaSharedConnection(t *testing.T, d *sqltest.DB) {
	conn, err := settingsAs(d, "root", replicatest.Target(true)).config(sinks.Env{}).Dialect.Dial(t.Context(), sqlsink.Mark{})
	sqltest.Must(t, err)
	defer conn.Close()
	expectChecks := func(want string) {
		t.Helper()
		if rows, err := conn.(sqlsink.Tx).Query(t.Context(), "SELECT @@foreign_key_checks + 0"); err != nil || rows[0][0] != want {
			t.Errorf("foreign_key_checks is %v (%v), want %s", rows, err, want)
		}
	}
	sqltest.Must(t, conn.Begin(t.Context()))
	expectChecks("0")
	sqltest.Must(t, conn.(sqlsink.Tx).Commit(t.Context()))
	expectChecks("1")
	sqltest.Must(t, conn.Begin(t.Context()))
	sqltest.Must(t, conn.(sqlsink.PooledTx).Detach(t.Context()))
	expectChecks("1")
}

const schemaToPrepare = `CREATE TABLE users (id INT AUTO_INCREMENT PRIMARY KEY, email VARCHAR(20) NOT NULL, bio TEXT, note VARCHAR(20),
	UNIQUE KEY email (email) COMMENT 'it''s, one', UNIQUE KEY ` + "`pre\nfix`" + ` (bio(5)));
CREATE TABLE cards (id INT PRIMARY KEY, holder INT, email VARCHAR(20), UNIQUE KEY holder (holder),
	CONSTRAINT held FOREIGN KEY (holder) REFERENCES users (id), CONSTRAINT mailed FOREIGN KEY (email) REFERENCES users (email));
DELIMITER //
CREATE TRIGGER b BEFORE INSERT ON users FOR EACH ROW BEGIN
	SET NEW.note = 'first$$';
	SET NEW.note = CONCAT(NEW.note, ';');
END//
CREATE TRIGGER a BEFORE INSERT ON users FOR EACH ROW SET NEW.note = CONCAT(NEW.note, 'é')//
`

func prepareAndCutOver(t *testing.T, d *sqltest.DB) {
	pipeToClient(t, d, "SET NAMES utf8mb4;\n"+schemaToPrepare)
	d.Exec(t, "CREATE USER preparer@localhost", "GRANT SELECT ON "+d.Space+".* TO preparer@localhost")
	const definitions = `SELECT table_name, index_name, non_unique, column_name, sub_part, index_comment FROM information_schema.STATISTICS
			WHERE table_schema = DATABASE() AND table_name IN ('users', 'cards') ORDER BY 1, 2;
		SELECT constraint_name FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE constraint_schema = DATABASE() ORDER BY 1;
		SELECT trigger_name, action_order, action_statement, sql_mode FROM information_schema.TRIGGERS WHERE trigger_schema = DATABASE() ORDER BY 1;`
	before := pipeToClient(t, d, definitions)
	replicatest.Contains(t, before, "mailed", "first$$")
	c := replicatest.New(t, settingsAs(d, "preparer", replicatest.Target(true)))

	// The user can see the triggers only after the first script.
	first := c.Prepare()
	replicatest.Contains(t, first, "GRANT TRIGGER", "run this command again")
	pipeToClient(t, d, first)
	c.Open().Warns("constraintsActive users")
	second := c.Prepare()
	pipeToClient(t, d, second)
	replicatest.Contains(t, c.Prepare(), "nothing to do")
	c.Warns()

	c.Apply(`c users 7 "email":"a","bio":"same"`, `c users 8 "email":"a","bio":"same"`, `c cards 1 "holder":7`, `c cards 2 "holder":7`)
	c.Apply(`u users 7 "email":"b","bio":"other"`, `u cards 1 "holder":8`)
	pipeToClient(t, d, replicatest.Cutover(second)+replicatest.Cutover(first))
	if diff := cmp.Diff(before, pipeToClient(t, d, definitions)); diff != "" {
		t.Errorf("the cutover did not restore the schema:\n%s", diff)
	}
	d.Exec(t, "INSERT INTO users (email) VALUES ('c')")
	d.Expect(t, "SELECT id, email, note FROM users ORDER BY id", "7|b|NULL 8|a|NULL 9|c|first$$;é")
	c.Refuse(`c users 20 "email":"a"`, "forebay sinks prepare")
}

func keyCollation(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE links (id VARCHAR(9) PRIMARY KEY)")
	c := replicatest.New(t, settingsAs(d, "root", replicatest.Target(true))).Open()
	replicatest.Contains(t, c.Validate(), `warning table "links" ignores differences such as case`)
	c.Connector = "mysql"
	c.Apply(`c links "aB"`)
	c.Warns()
	c.Connector = "postgresql"
	c.Open().Apply(`c links "aB"`)
	c.Warns("keyCollation links")
	d.Exec(t, "ALTER TABLE links MODIFY id VARCHAR(9) COLLATE utf8mb4_bin")
	c.Warns()

	created := d.Sink(t, sqlsink.Target{Table: "created", Mode: sqlsink.Upsert, Key: []string{"id"}, Create: true}, "id=string(value)")
	sqltest.Deliver(t, sqltest.Open(t, created, 1, 1), 1, 1, sqltest.Lines("aB", "Ab", "Ab "))
	d.Expect(t, "SELECT count(*) FROM created", "3")
}
