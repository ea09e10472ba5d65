package e2e_test

import (
	"database/sql"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
	"forebay/sinks/format/formattest"
	rt "forebay/sinks/registry/registrytest"
)

// apicurio is the real registry, behind a proxy that asks for a password and can make trouble.
type apicurio struct {
	t        *testing.T
	direct   string
	url      string
	requests atomic.Int64
	// trouble is 0, a status to answer with, or hang.
	trouble atomic.Int64
}

const hang = -1

func newApicurio(t *testing.T) *apicurio {
	server := testserver.Registry(t)
	a := &apicurio{t: t, direct: "http://" + server.Addr + testserver.RegistryPath}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server.Addr})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a.requests.Add(1)
		_, password, _ := r.BasicAuth()
		switch trouble := a.trouble.Load(); {
		case password != "open-sesame":
			w.WriteHeader(http.StatusUnauthorized)
		case trouble == hang:
			<-r.Context().Done()
		case trouble != 0:
			w.WriteHeader(int(trouble))
		default:
			forward.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	a.url = proxy.URL + testserver.RegistryPath
	return a
}

func (a *apicurio) add(subject string, s rt.Schema) int {
	return testserver.Register(a.t, a.direct, subject, s)
}

// schemaSinks drop the records that they refuse. So if a registry fault caused a refusal, a record
// would be missing.
const schemaSinks = `
[registries.main]
urls     = [REGISTRY]
user     = "forebay"
password = "${file:password}"
timeout  = "3s"

[sinks.plain]
file = { dir = "DIR/plain", shared = true }

[sinks.json]
POLICY
mapping = { value = 'toJSON([avro(key), decode(value) ?? "none"])', refuseIDs = ["5000-"] }
file = { dir = "DIR/json", format = "raw", shared = true }

[sinks.table]
topics = [ORDERS]
POLICY
mapping.schema = { subject = "orders", version = 2 }
mapping.columns = [{ name = "customer", value = 'string(avro(key))' }]
postgres = { dsn = DSN, table = "orders", mode = "upsert", key = ["id"] }

[sinks.lake]
topics = [ORDERS]
POLICY
mapping.schema = { subject = "orders", version = 2 }
file = { dir = "DIR/lake", format = "parquet", shared = true }

[sinks.csv]
topics = [OTHERS]
POLICY
mapping.when = 'schemaID(value) == PAYMENT && "serial" in protobuf(value)'
mapping.schema = { subject = "events", version = 1, message = "Till.Payment" }
file = { dir = "DIR/csv", format = "csv", shared = true }
`

// Records of all three formats go from a real Kafka into PostgreSQL, Parquet, CSV and JSON. The
// real registry hangs at the start, then fails in other ways, and lacks an id.
func TestSchemasFromTheRegistry(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	registry, postgres := newApicurio(t), testserver.Postgres(t, testserver.Options{})
	shop, dir := rt.NewShop(t, registry.add), t.TempDir()
	orders, others := b.topic("orders", 1), b.topic("others", 1)
	dsn := "postgres://postgres@" + postgres.Addr + "/postgres"
	quoted := func(s string) string { return fmt.Sprintf("%q", s) }
	s := b.settings(orders, others)
	s.sinks = strings.NewReplacer("REGISTRY", quoted(registry.url), "DIR", dir, "ORDERS", quoted(orders), "OTHERS", quoted(others),
		"DSN", quoted(dsn), "PAYMENT", fmt.Sprint(shop.Payment[4]), "POLICY", quickRetries+"\nrefused = \"drop\"",
		"file:password", "file:"+dir+"/password").Replace(schemaSinks)
	must(t, os.WriteFile(dir+"/password", []byte("open-sesame\n"), 0o600))
	g := newNode(t, s)
	produce := func(topic string, values ...[]byte) {
		for _, value := range values {
			must(t, b.client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: shop.Key, Value: value}).FirstErr())
		}
	}
	hasLines := func(sink string, n int) {
		t.Helper()
		await.That(t, fmt.Sprint(n, " lines of sink ", sink), func() bool { return len(linesIn(t, dir, sink)) >= n }, g.show)
	}
	isHeld := func(words string, names ...string) {
		t.Helper()
		for _, name := range names {
			await.That(t, name+" to say "+words, func() bool { return strings.Contains(g.sink(name).LastError, words) }, g.show)
		}
	}

	if out, err := exec.CommandContext(t.Context(), program(t), "validate", "-c", g.path("forebay.toml")).CombinedOutput(); err != nil || registry.requests.Load() != 0 {
		t.Fatalf("validate made %d requests: %v\n%s", registry.requests.Load(), err, out)
	}
	registry.trouble.Store(hang)
	produce(orders, shop.OrderV1, shop.OrderV2, shop.OrderV2[:9])
	g.up()
	hasLines("plain", 3)
	isHeld("timed out after 3s", "json", "table", "lake", "csv")
	registry.trouble.Store(http.StatusServiceUnavailable)
	produce(others, shop.Visit, shop.Payment, shop.Review, nil)
	hasLines("plain", 7)
	isHeld("responded with 503", "json", "table")
	if out, _, _ := g.command("status"); !strings.Contains(out, "schema registry main") {
		t.Errorf("status does not name the registry:\n%s", out)
	}
	must(t, os.WriteFile(dir+"/password", []byte("wrong-sesame"), 0o600))
	registry.trouble.Store(0)
	isHeld("responded with 401", "json")
	must(t, os.WriteFile(dir+"/password", []byte("open-sesame"), 0o600))
	hasLines("json", 6)

	// An id that the registry lacks holds the sink until the registry has it.
	next := int(shop.Review[4]) + 1
	produce(others, rt.Frame(9999), rt.Frame(next, 14))
	isHeld(fmt.Sprint("does not have schema ID ", next), "json")
	g.kill9()
	g.up()
	if id := registry.add("late", rt.Schema{Text: `{"type":"long"}`}); id != next {
		t.Fatalf("the next id is %d, not %d", id, next)
	}
	hasLines("json", 7)
	await.That(t, "all sinks to have all batches", func() bool {
		return g.sink("json").Dropped == 2 && g.sink("table").Dropped == 1 && g.sink("lake").Dropped == 1 &&
			g.sink("json").Behind+g.sink("table").Behind+g.sink("lake").Behind+g.sink("csv").Behind == 0
	}, g.show)

	var want []string
	for _, value := range []string{rt.OrderV1JSON, rt.OrderV2JSON, rt.VisitJSON, rt.PaymentJSON, rt.ReviewJSON, `"none"`, "7"} {
		want = append(want, `["customer-7",`+value+`]`)
	}
	sameText(t, want, linesIn(t, dir, "json"))
	const payment = `18446744073709551615,"{""cents"":-250,""currency"":""EUR""}",2024-02-29T12:00:00.123456Z,,CASH`
	sameText(t, []string{"serial,amount,at,note,kind", payment}, linesIn(t, dir, "csv"))
	checkOrdersTable(t, dsn)
	checkOrdersParquet(t, dir)
	if log := g.log(); strings.Contains(log, "sesame") || !strings.Contains(log, `cannot decode Avro data with schema ID`) {
		t.Errorf("the log shows the password, or does not name the malformed record:\n%s", log)
	}

	try := exec.CommandContext(t.Context(), program(t), "mapping", "test", "-c", g.path("forebay.toml"), "--sink", "csv", "--base64")
	try.Stdin = strings.NewReader(base64.StdEncoding.EncodeToString(shop.Payment))
	if out, err := try.CombinedOutput(); err != nil || !strings.Contains(string(out), payment) {
		t.Errorf("mapping test: %v\n%s", err, out)
	}
	g.stop()
}

func sameText[T any](t *testing.T, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

// linesIn returns the lines of the finished files of a file sink.
func linesIn(t *testing.T, dir, sink string) (all []string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, sink, "batch-*"))
	must(t, err)
	for _, name := range names {
		text, err := os.ReadFile(name)
		must(t, err)
		for line := range strings.Lines(string(text)) {
			all = append(all, strings.TrimRight(line, "\r\n"))
		}
	}
	return all
}

func checkOrdersTable(t *testing.T, dsn string) {
	db, err := sql.Open("pgx", dsn+"?timezone=UTC")
	must(t, err)
	defer db.Close()
	var types, rows string
	must(t, db.QueryRowContext(t.Context(), `SELECT
		(SELECT string_agg(attname || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY attnum)
			FROM pg_attribute WHERE attrelid = 'orders'::regclass AND attnum > 0),
		(SELECT string_agg(concat_ws('|', id, price, at, note, address->>'city', due, token, seal, customer), E'\n' ORDER BY id) FROM orders)`).Scan(&types, &rows))
	sameText(t, "id bigint, price numeric(22,2), at timestamp with time zone, note text, address jsonb, due date, token uuid, seal bytea, customer text", types)
	sameText(t, `1|-0.05|2024-02-29 12:00:00.000001+00|old|Köln|1970-01-02|\xff|customer-7
9007199254740993|12345678901234567890.10|1969-12-31 23:59:59.999999+00|Oslo|2024-03-01|123e4567-e89b-12d3-a456-426614174000|\x0001|customer-7`, rows)
}

func checkOrdersParquet(t *testing.T, dir string) {
	got := formattest.Python(t, formattest.DuckDB+`
files = db.read_parquet(sys.argv[1] + "/lake/*.parquet")
print(*files.types)
for row in files.select('id, price, epoch_us("at"), due').order("id").fetchall():
    print(*row)
`, dir)
	sameText(t, `BIGINT DECIMAL(22,2) TIMESTAMP WITH TIME ZONE VARCHAR JSON DATE VARCHAR BLOB
1 -0.05 1709208000000001 1970-01-02
9007199254740993 12345678901234567890.10 -1 2024-03-01`, strings.TrimSpace(got))
}
