package cli

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/gateway/internal/recovery/audit/sourceaudit"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

// sourceServer is a server with the databases "shop" and "copy".
type sourceServer struct {
	kind, schema string
	dsn          func(database string) string
	open         func(database string) (*sql.DB, error)
	// follow streams the changes of "shop", and so stands in for Debezium's connection.
	follow func() (kill func(), err error)
}

func postgresSource(t *testing.T) *sourceServer {
	t.Helper()
	server := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "wal_level=logical", "-c", "fsync=off"}})
	s := &sourceServer{kind: "postgres", schema: "public"}
	s.dsn = func(database string) string { return "postgres://postgres@" + server.Addr + "/" + database }
	s.open = func(database string) (*sql.DB, error) { return sql.Open("pgx", s.dsn(database)) }
	s.follow = func() (func(), error) {
		follower := exec.CommandContext(t.Context(), testserver.Program(t, "pg_recvlogical", "/usr/lib/postgresql/*/bin"), "-d", s.dsn("shop"),
			"--slot=debezium", "--plugin=test_decoding", "--create-slot", "--start", "--status-interval=1", "--file=-")
		return func() { _ = follower.Process.Kill(); _ = follower.Wait() }, follower.Start()
	}
	return s.create(t, "postgres")
}

func mysqlSource(t *testing.T) *sourceServer {
	t.Helper()
	server := testserver.MySQL(t, testserver.Options{Args: []string{"--sync-binlog=0", "--innodb-flush-log-at-trx-commit=0"}})
	s := &sourceServer{kind: "mysql", schema: "shop"}
	s.dsn = func(database string) string { return "mysql://root@" + server.Addr + "/" + database }
	s.open = func(database string) (*sql.DB, error) {
		return sql.Open("mysql", "root@tcp("+server.Addr+")/"+database+"?multiStatements=true")
	}
	s.follow = func() (func(), error) { return followBinlog(t.Context(), server.Addr) }
	return s.create(t, "mysql")
}

// followBinlog lets the driver authenticate, and then sends the command for which the driver has no method.
func followBinlog(ctx context.Context, address string) (kill func(), err error) {
	var socket net.Conn
	config := mysql.NewConfig()
	config.User, config.Addr, config.Params = "root", address, map[string]string{"@source_binlog_checksum": "'CRC32'"}
	config.Logger = &mysql.NopLogger{}
	config.DialFunc = func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		socket, err = new(net.Dialer).DialContext(ctx, network, address)
		return socket, err
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	conn, err := connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	// The packet's length and number, COM_BINLOG_DUMP, the position 4, no flags, and the server ID 9.
	_, err = socket.Write([]byte{11, 0, 0, 0, 0x12, 4, 0, 0, 0, 0, 0, 9, 0, 0, 0})
	var reader sync.WaitGroup
	reader.Go(func() { _, _ = io.Copy(io.Discard, socket) })
	return func() { _ = socket.Close(); reader.Wait(); _ = conn.Close() }, err
}

func (s *sourceServer) connect(t *testing.T, database string) *sql.DB {
	t.Helper()
	db, err := s.open(database)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func (s *sourceServer) create(t *testing.T, existing string) *sourceServer {
	t.Helper()
	db := s.connect(t, existing)
	for _, name := range []string{"shop", "copy"} {
		if _, err := db.ExecContext(t.Context(), "CREATE DATABASE "+name); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// copyHarness has a source, a copy, a node between them, and a simulated Debezium. Each of its tables
// has the columns id and n.
type copyHarness struct {
	auditHarness
	*sourceServer
	source, copied *sql.DB
	// lag delays each event. events has room for all events of a test.
	lag    atomic.Int64
	events chan *kgo.Record
	// gate is locked while Debezium sends nothing.
	gate sync.Mutex
}

func newCopyHarness(t *testing.T, server *sourceServer, tables ...string) *copyHarness {
	t.Helper()
	h := &copyHarness{auditHarness: auditHarness{newHarness(t)}, sourceServer: server, events: make(chan *kgo.Record, 1<<16)}
	h.source, h.copied = server.connect(t, "shop"), server.connect(t, "copy")
	h.in(h.source, "CREATE TABLE debezium_signal (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data varchar(2048))")
	for _, table := range tables {
		h.inBoth("CREATE TABLE " + table + " (id int PRIMARY KEY, n int)")
		_, err := kadm.NewClient(h.cl).CreateTopic(t.Context(), 2, 1, nil, h.topic(table))
		h.must(err)
	}
	var sender sync.WaitGroup
	sender.Go(h.send)
	t.Cleanup(sender.Wait)
	return h
}

func (h *copyHarness) topic(table string) string { return "dbz." + h.schema + "." + table }

// configureCopy writes the configuration, with further keys for the mapping and for the database.
func (h *copyHarness) configureCopy(mapping, database string) {
	h.t.Helper()
	h.configure(fmt.Sprintf("[sinks.copy.mapping]\nunwrap = \"debezium\"\n%s\n[sinks.copy.%s]\ndsn = %q\ntable = \"{source.table}\"\nmode = \"upsert\"\n%s\n",
		mapping, h.kind, h.dsn("copy"), database))
	h.edit(`topics = ["clicks"]`, `topicsPattern = 'dbz\..*'`)
}

func (h *copyHarness) in(db *sql.DB, statements string) {
	h.t.Helper()
	_, err := db.ExecContext(h.t.Context(), statements)
	h.must(err)
}

func (h *copyHarness) inBoth(statements string) {
	h.t.Helper()
	h.in(h.source, statements)
	h.in(h.copied, statements)
}

// attach starts the follower, and waits until the source has noticed it.
func (h *copyHarness) attach() (kill func()) {
	h.t.Helper()
	kill, err := h.follow()
	h.must(err)
	kill = sync.OnceFunc(kill)
	h.t.Cleanup(kill)
	query := "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"
	if h.kind == "mysql" {
		query = "SELECT count(*) FROM information_schema.PROCESSLIST WHERE command LIKE 'Binlog Dump%'"
	}
	await.That(h.t, "the follower", func() bool { return h.number(h.source, query) > 0 })
	return kill
}

func (h *copyHarness) number(db *sql.DB, query string) (n int) {
	h.t.Helper()
	h.must(db.QueryRowContext(h.t.Context(), query).Scan(&n))
	return n
}

// update changes a row of the source, and queues the event. Only one goroutine at a time may call it.
func (h *copyHarness) update(table string, id, n int) error {
	statement := fmt.Sprintf("INSERT INTO %s (id, n) VALUES (%d, %d) ON CONFLICT (id) DO UPDATE SET n = %[3]d", table, id, n)
	source := fmt.Sprintf(`"name":"dbz","db":"shop","table":%q,"ts_ms":%d`, table, time.Now().UnixMilli())
	if h.kind == "mysql" {
		statement = fmt.Sprintf("INSERT INTO %s (id, n) VALUES (%d, %d) ON DUPLICATE KEY UPDATE n = %[3]d", table, id, n)
		var file, ignored string
		var position int64
		if err := h.source.QueryRowContext(h.t.Context(), "SHOW BINARY LOG STATUS").Scan(&file, &position, &ignored, &ignored, &ignored); err != nil {
			return err
		}
		source += fmt.Sprintf(`,"file":%q,"pos":%d`, file, position)
	} else {
		source += `,"schema":"public"`
	}
	_, err := h.source.ExecContext(h.t.Context(), statement)
	h.events <- &kgo.Record{
		Topic: h.topic(table), Partition: int32(id % 2), Timestamp: time.Now(), Key: fmt.Appendf(nil, `{"id":%d}`, id),
		Value: fmt.Appendf(nil, `{"op":"u","before":null,"after":{"id":%d,"n":%d},"source":{%s}}`, id, n, source),
	}
	return err
}

func (h *copyHarness) send() {
	ctx := h.t.Context()
	for {
		select {
		case <-ctx.Done():
			return
		case event := <-h.events:
			<-time.After(time.Until(event.Timestamp.Add(time.Duration(h.lag.Load()))))
			h.gate.Lock()
			h.cl.Produce(ctx, event, nil)
			h.gate.Unlock()
		}
	}
}

// load calls step, with a count, until the result is called.
func (h *copyHarness) load(step func(n int) error) (stop func()) {
	var isOver atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		ticker := time.NewTicker(10 * time.Millisecond)
		defer ticker.Stop()
		for n := 0; !isOver.Load() && step(n) == nil; n++ {
			<-ticker.C
		}
	})
	stop = func() { isOver.Store(true); writer.Wait() }
	h.t.Cleanup(stop)
	return stop
}

// expect runs a strict audit, and compares its findings. Each is "TABLE KIND COUNT FIRSTKEY", or the
// start of "TABLE: REASON".
func (h *copyHarness) expect(code int, flags string, want ...string) *sourceaudit.Check {
	h.t.Helper()
	var out, errs bytes.Buffer
	args := append([]string{"audit", "copy", "-c", h.path("forebay.toml"), "--source", h.dsn("shop"), "--strict", "--json"}, strings.Fields(flags)...)
	gotCode := (&program{out: &out, err: &errs}).run(h.t.Context(), args)
	var report sourceaudit.Report
	if err := json.Unmarshal(out.Bytes(), &report); err != nil {
		h.t.Fatalf("%v in:\n%s%s", err, &out, &errs)
	}
	var got []string
	for _, table := range report.Checks[0].Tables {
		name := strings.TrimPrefix(table.Source, h.schema+".")
		for _, d := range table.Differences {
			got = append(got, fmt.Sprint(name, " ", d.Kind, " ", d.Count, " ", append(d.Keys, "")[0]))
		}
		if table.Reason != "" {
			got = append(got, name+": "+table.Reason)
		} else if len(table.Unproved) > 0 {
			got = append(got, name+": "+table.Unproved[0].What)
		}
	}
	if gotCode != code || !slices.EqualFunc(got, want, strings.HasPrefix) {
		h.t.Fatalf("exit code %d with %q, want %d with %q:\n%.4000s", gotCode, got, code, want, &out)
	}
	return report.Checks[0]
}

// repair runs the statements, and does what Debezium would do for each signal. It returns the signals' filters.
func (h *copyHarness) repair(check *sourceaudit.Check) (filters []string) {
	h.t.Helper()
	h.in(h.source, "DELETE FROM debezium_signal")
	if len(check.Repair.Copy) > 0 {
		h.in(h.copied, strings.Join(check.Repair.Copy, ";\n"))
	}
	h.in(h.source, strings.Join(check.Repair.Source, ";\n"))
	for _, data := range h.texts(h.source, "SELECT data FROM debezium_signal WHERE type = 'execute-snapshot'") {
		var signal struct {
			Collections []string                  `json:"data-collections"`
			Conditions  []struct{ Filter string } `json:"additional-conditions"`
		}
		h.must(json.Unmarshal([]byte(data), &signal))
		table, filter := strings.TrimPrefix(signal.Collections[0], h.schema+"."), "TRUE"
		if len(signal.Conditions) > 0 {
			filter = signal.Conditions[0].Filter
		}
		filters = append(filters, filter)
		for _, row := range h.texts(h.source, "SELECT concat(id, ' ', n) FROM "+table+" WHERE "+filter) {
			var id, n int
			_, err := fmt.Sscan(row, &id, &n)
			h.must(err)
			h.must(h.update(table, id, n))
		}
	}
	return filters
}

func (h *copyHarness) texts(db *sql.DB, query string) (all []string) {
	h.t.Helper()
	rows, err := db.QueryContext(h.t.Context(), query)
	h.must(err)
	defer rows.Close()
	for rows.Next() {
		var text string
		h.must(rows.Scan(&text))
		all = append(all, text)
	}
	h.must(rows.Err())
	return all
}

// numbers returns a query for the numbers from 1 to a power of ten, as the column g.
func numbers(digits int) string {
	const digit = "(SELECT 0 AS d UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 UNION SELECT 8 UNION SELECT 9)"
	sum, from := "0", []string{}
	for i := range digits {
		sum, from = fmt.Sprintf("(%s) * 10 + d%d.d", sum, i), append(from, fmt.Sprintf("%s d%d", digit, i))
	}
	return "(SELECT " + sum + " + 1 AS g FROM " + strings.Join(from, ", ") + ") numbers"
}

func onBothEngines(t *testing.T, test func(*testing.T, *sourceServer)) {
	t.Helper()
	for name, start := range map[string]func(*testing.T) *sourceServer{"postgres": postgresSource, "mysql": mysqlSource} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, start(t))
		})
	}
}
