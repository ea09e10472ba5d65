package e2e_test

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

// continuousAudit enables the audit. It may precede or follow the sinks in [settings].
const continuousAudit = "\n[audit]\nenabled = true\nrecheck = \"2s\"\n"

// spelledColumn is a column with JSON values, most of which the server stores in another spelling.
type spelledColumn struct {
	name, typ string
	values    []string
}

func postgresSpellings() []spelledColumn {
	return []spelledColumn{
		{"code", "text", []string{`"a"`, `"A"`, `"a "`, `"it's"`, `"é\\"`, `""`}},
		{"uid", "uuid", []string{`"A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"`, `"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"`, `"b0eebc999c0b4ef8bb6d6bb9bd380a11"`}},
		{"seen", "timestamptz(3)", []string{`"2026-01-01T01:00:00.12349+01:00"`, `"2026-01-01T00:00:00.123Z"`, `"1999-07-01T00:00:00.9996Z"`}},
		{"opens", "time(3)", []string{`"8:05"`, `"08:05:00.12345"`, `"23:59:59.9996"`}},
		{"mood", "mood", []string{`"sad"`, `"so so"`}},
		{"zoned", "timetz", []string{`"8:05+1"`, `"08:05:00Z"`, `"08:05:00"`, "null"}},
		{"span", "interval", []string{`"P1Y2M3DT4H5M6.5S"`, `"90 minutes"`, `"-1 day +2:03"`, "null"}},
		{"numbers", "int[]", []string{`[1, null, 3]`, `"{ 1 , 02 }"`, `[]`, `[[1],[2]]`, "null"}},
		{"words", "text[]", []string{`["a b", "", "NULL", null, "q\"\\"]`, `"{ a , \"b\" }"`, "null"}},
		{"times", "timestamptz[]", []string{`["2026-01-01T01:00:00+01:00"]`, `"{2026-07-01 12:00}"`, "null"}},
		{"address", "inet", []string{`"192.0.2.1/32"`, `"2001:DB8:0:0::1"`, "null"}},
	}
}

func mysqlSpellings() []spelledColumn {
	return []spelledColumn{
		{"code", "varchar(9) COLLATE utf8mb4_bin", []string{`"a"`, `"B"`, `"it's"`, `"é\\"`, `""`}},
		{"uid", "char(36)", []string{`"A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"`, `"b0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"`}},
		{"seen", "timestamp(3)", []string{`"2026-01-01T01:00:00.12349+01:00"`, `"2026-01-01T00:00:00.123Z"`, `"1999-07-01T00:00:00.9996Z"`}},
		{"opens", "time(3)", []string{`"08:05:00"`, `"08:05:00.120000"`, `"23:59:59.9"`}},
		{"mood", "enum('sad','so so','it''s','odd')", []string{`"sad"`, `"SAD"`, `"so so "`, `"it's"`}},
		{"span", "time", []string{`"24:00:00"`, `"08:05:00.000"`, "null"}},
		{"words", "set('a','b','c')", []string{`"c,a"`, `"B,b"`, `""`, "null"}},
		{"born", "year", []string{`2026`, `"1999"`, `26`, `99`, "null"}},
	}
}

// auditedServer is a database with one topic, and a sink for each table.
type auditedServer struct {
	kind, dsn, topic string
	db               *sql.DB
	columns          []spelledColumn
}

// auditedTable is a table with the server's columns. damage is a statement without its WHERE clause.
type auditedTable struct{ name, key, damage string }

func auditedTables() []auditedTable {
	return []auditedTable{
		{"inserted", "", "UPDATE inserted SET opens = '01:02:03'"},
		{"by_text", "code", "UPDATE by_text SET span = '01:02:03'"},
		{"by_uuid", "uid", "DELETE FROM by_uuid"},
		{"by_time", "seen", "UPDATE by_time SET mood = 'odd'"},
		{"by_several", "code, opens, mood", "DELETE FROM by_several"},
	}
}

func (s auditedServer) exec(t *testing.T, statement string) {
	t.Helper()
	if _, err := s.db.ExecContext(t.Context(), statement); err != nil {
		t.Fatalf("%s: %s: %v", s.kind, statement, err)
	}
}

// createTables returns the sinks. One of them has to create its table.
func (s auditedServer) createTables(t *testing.T) (sinks string) {
	t.Helper()
	addSink := func(table, mapping, settings string) {
		sinks += fmt.Sprintf("[sinks.%[1]s-%[2]s]\ntopics = [%[3]q]\nmapping = { %[4]s }\n%[1]s = { dsn = %[5]q, table = %[2]q, %[6]s }\n",
			s.kind, table, s.topic, mapping, s.dsn, settings)
	}
	columns := "remark varchar(9), _partition int, _offset bigint"
	for _, c := range s.columns {
		columns += ", " + c.name + " " + c.typ
	}
	for _, table := range auditedTables() {
		definition, settings := columns, `mode = "insert"`
		if table.key != "" {
			definition, settings = columns+", PRIMARY KEY ("+table.key+")", `mode = "upsert", absent = "reset"`
		}
		s.exec(t, "CREATE TABLE "+table.name+" ("+definition+")")
		addSink(table.name, `fields = "json"`, settings)
	}
	addSink("created", `columns = [{ name = "p", value = "partition" }, { name = "o", value = "offset" }, { name = "k", value = "string(key)" }]`, `mode = "insert"`)
	addSink("totals", `columns = [{ name = "k", value = "string(key)" }, { name = "n", value = "1" }, { name = "total", value = "offset" },`+
		`{ name = "low", value = "0 - offset % 17" }, { name = "high", value = "offset % 19" }]`,
		`mode = "accumulate", key = ["k"], update = { n = "n + 1", total = "total + excluded.total", `+
			`low = "least(low, excluded.low)", high = "GREATEST(excluded.high, high)" }`)
	return sinks
}

func (s auditedServer) record(random *rand.Rand) *kgo.Record {
	var fields []string
	for _, c := range s.columns {
		fields = append(fields, fmt.Sprintf("%q:%s", c.name, c.values[random.IntN(len(c.values))]))
	}
	return &kgo.Record{Topic: s.topic, Key: fmt.Append(nil, "k", random.IntN(5)), Value: []byte("{" + strings.Join(fields, ",") + "}")}
}

// damage changes or deletes one row of each table. The last record has a row in all of them.
func (s auditedServer) damage(t *testing.T, lastOffset int64) {
	t.Helper()
	for _, table := range auditedTables() {
		s.exec(t, fmt.Sprint(table.damage, " WHERE _offset = ", lastOffset))
	}
	s.exec(t, "DELETE FROM created WHERE o = 1")
	s.exec(t, "UPDATE totals SET total = total + 1 WHERE k = 'k1'")
}

// auditStates returns the continuous audit of each sink that has one.
func (g *gateway) auditStates() map[string]api.SinkAudit {
	states := map[string]api.SinkAudit{}
	for _, sink := range g.lane().Sinks {
		if sink.Audit != nil {
			states[sink.Name] = *sink.Audit
		}
	}
	return states
}

// awaitAudits waits until the continuous audits of a number of sinks meet a condition.
func (g *gateway) awaitAudits(what string, sinks int, ok func(sink string, a api.SinkAudit) bool) {
	g.t.Helper()
	var others []string
	poll := time.NewTicker(100 * time.Millisecond) // each status takes CPU time from the node
	defer poll.Stop()
	await.Within(g.t, what, 30*time.Second, func() bool {
		<-poll.C
		others = nil
		states := g.auditStates()
		for sink, a := range states {
			if !ok(sink, a) {
				text, _ := json.Marshal(a)
				others = append(others, fmt.Sprintf("%s: %s", sink, text))
			}
		}
		return len(states)-len(others) >= sinks
	}, func() string { return strings.Join(others, "\n") })
}

// Healthy tables pass both audits while records arrive, although the servers respell the values and an
// application updates a column of its own. One damaged row then fails both audits for each table.
func TestStoresAreAuditedContinuously(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	pg := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/"
	my := "root@tcp(" + testserver.MySQL(t, testserver.Options{}).Addr + ")/"
	servers := []auditedServer{
		{"postgres", pg + "live", b.topic("pg", 1), newTwoDatabases(t, "postgres", "pgx", pg).liveDB, postgresSpellings()},
		{"mysql", my + "live", b.topic("my", 1), newTwoDatabases(t, "mysql", "mysql", my).liveDB, mysqlSpellings()},
	}
	servers[0].exec(t, "CREATE TYPE mood AS ENUM ('sad', 'so so', 'odd'); ALTER DATABASE live SET TimeZone = 'Asia/Kolkata'; ALTER DATABASE live SET DateStyle = 'German'")
	s := b.settings(servers[0].topic, servers[1].topic)
	s.sinks = continuousAudit + servers[0].createTables(t) + servers[1].createTables(t)
	sinks := strings.Count(s.sinks, "[sinks.")
	g := newNode(t, s)
	g.up()

	random := rand.New(rand.NewPCG(1, 2))
	send := func() {
		var records []*kgo.Record
		for range 10 {
			records = append(records, servers[0].record(random), servers[1].record(random))
		}
		if err := b.client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Error(err)
		}
		for sink, a := range g.auditStates() {
			if a.State == api.AuditDiffers && !t.Failed() {
				t.Errorf("the healthy sink %s differs: %s", sink, a.DifferencesText())
			}
		}
	}
	audit := func(wantCode, wantDiffering int) {
		t.Helper()
		for _, source := range []string{"--from-kafka=false", "--from-kafka"} {
			out, said, code := g.command("audit", "-c", g.path("forebay.toml"), "--strict", source)
			if differing := strings.Count(out, ": differs, "); code != wantCode || differing != wantDiffering {
				t.Fatalf("the audit with %s exits with %d and %d differing sinks, want %d and %d:\n%s%s", source, code, differing, wantCode, wantDiffering, out, said)
			}
		}
	}
	send()
	g.awaitDeliveryOf(b.ends(s.topics...))
	whileSending(t, send, func() {
		audit(0, 0)
		for _, server := range servers {
			for _, table := range auditedTables() {
				await.Success(t, "the application's update", func() error { // it may lose a deadlock with the sink
					_, err := server.db.ExecContext(t.Context(), "UPDATE "+table.name+" SET remark = 'seen'")
					return err
				})
			}
		}
		updated := time.Now()
		audit(0, 0)
		g.awaitAudits("all sinks to be verified and rechecked", sinks, func(_ string, a api.SinkAudit) bool {
			return a.State == api.AuditVerified && len(a.Except) == 0 && a.VerifiedTo.After(updated) && a.RecheckedAt != nil && a.RecheckedAt.After(updated)
		})
	})
	// A mismatch beside a similar key, such as "a" beside "A", is only reported as not verified.
	for _, server := range servers {
		server.columns[0].values = []string{`"it's"`}
	}
	send()
	g.awaitDeliveryOf(b.ends(s.topics...))
	addAuditIndexes(g, servers)

	for _, server := range servers {
		server.damage(t, b.ends(server.topic)[partitionID{server.topic, 0}]-1)
	}
	audit(1, sinks)
	g.awaitAudits("all sinks to differ in one row", sinks, func(_ string, a api.SinkAudit) bool {
		return a.State == api.AuditDiffers && a.DifferentRecords() == 1
	})
	g.stop()
}

// addAuditIndexes runs the statements that validate prints. Only the table "inserted" needs one, because
// upserts are read by key, and the sink has created the other table with the index.
func addAuditIndexes(g *gateway, servers []auditedServer) {
	t := g.t
	t.Helper()
	advice := regexp.MustCompile(`To add the index, run: (.*)`)
	validate := func() (statements [][]string, output string) {
		out, said, code := g.command("validate", "-c", g.path("forebay.toml"), "--connect")
		if code != 0 {
			t.Fatalf("validate exits with %d:\n%s%s", code, out, said)
		}
		return advice.FindAllStringSubmatch(out+said, -1), out + said
	}
	statements, output := validate()
	if len(statements) != len(servers) {
		t.Fatalf("validate prints %d statements, want %d:\n%s", len(statements), len(servers), output)
	}
	indexed := map[string]string{
		"postgres": `SELECT string_agg(tablename, ' ' ORDER BY tablename) FROM pg_indexes WHERE indexname LIKE 'forebay\_audit\_%'`,
		"mysql":    `SELECT GROUP_CONCAT(DISTINCT table_name ORDER BY table_name SEPARATOR ' ') FROM information_schema.STATISTICS WHERE index_name LIKE 'forebay\_audit\_%'`,
	}
	for i, server := range servers {
		server.exec(t, statements[len(servers)-1-i][1]) // the sinks are listed by name
		var tables string
		must(t, server.db.QueryRowContext(t.Context(), indexed[server.kind]).Scan(&tables))
		sameText(t, "created inserted", tables)
	}
	statements, output = validate()
	if len(statements) > 0 {
		t.Errorf("validate still asks for an index:\n%s", output)
	}
}

// Advice on a rewind needs queries that can scan the whole table. A refused record must not cause them in every check.
func TestTheContinuousAuditPlansNoRewindOfAHealthyTable(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	server := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "shared_preload_libraries=pg_stat_statements"}})
	dsn, topic := "postgres://postgres@"+server.Addr+"/postgres", b.topic("events", 1)
	db := openPostgres(t, dsn)
	_, err := db.ExecContext(t.Context(), "CREATE EXTENSION pg_stat_statements")
	must(t, err)
	s := b.settings(topic)
	s.sinks = continuousAudit + fmt.Sprintf(`
[sinks.rows]
refused  = "park"
mapping  = { fields = "json" }
postgres = { dsn = %q, table = "events" }`, dsn)
	g := newNode(t, s)
	g.up()
	for _, value := range []string{`{"id":1}`, "not JSON", `{"id":2}`} {
		b.sendText(topic, "key", value)
	}
	await.That(t, "both rows", func() bool {
		var rows int
		return db.QueryRowContext(t.Context(), "SELECT count(id) FROM events").Scan(&rows) == nil && rows == 2
	}, g.show)
	delivered := time.Now()
	g.awaitAudits("a recheck", 1, func(_ string, a api.SinkAudit) bool {
		return a.State == api.AuditVerified && a.VerifiedTo.After(delivered) && a.RecheckedAt != nil && a.RecheckedAt.After(delivered)
	})
	const unindexed = `SELECT string_agg(query, '; ') FROM pg_stat_statements WHERE query ~ 'FROM "public"."events".*IS NULL|COUNT.* FROM "public"."events"'`
	var queries sql.NullString
	must(t, db.QueryRowContext(t.Context(), unindexed).Scan(&queries))
	if queries.Valid {
		t.Errorf("the audit has sent %s", queries.String)
	}
	g.stop()
}
