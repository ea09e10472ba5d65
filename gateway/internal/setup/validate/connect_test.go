package validate_test

import (
	"context"
	"crypto/tls"
	"database/sql"
	"encoding/pem"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/validate"
	"forebay/sinks"
	"forebay/sinks/kinds"
	"forebay/sinks/registry/registrytest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// good passes every check. The tests change one thing in it.
const good = `node.dataDir = "$DIR/data"
node.http = "127.0.0.1:0"

[receiver.kafka]
brokers = ["$KAFKA"]
topics = ["orders"]
group = "forebay"
sasl = { mechanism = "PLAIN", user = "gateway", password = "right-password" }

[sinks.files]
mapping.columns = [{ name = "country", value = "json(value).country" }]
file = { dir = "$DIR/out", format = "csv" }

[sinks.db]
mapping.columns = [{ name = "id", value = "json(value).id" }]
sqlite = { path = "$DIR/shop.db", table = "orders", create = false }

[sinks.copy.kafka]
brokers = ["$KAFKA"]
topic = "copy"
sasl = { mechanism = "PLAIN", user = "gateway", password = "right-password" }
`

// site is a Kafka with ACLs and three records, and a directory with a SQLite database.
type site struct {
	kafka *kfake.Cluster
	dir   string
}

func allow(resource kmsg.ACLResourceType, name string, operations ...kmsg.ACLOperation) (acls []kfake.ACL) {
	for _, operation := range operations {
		acls = append(acls, kfake.ACL{Resource: resource, Name: name, Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: operation, Allow: true})
	}
	return acls
}

func newSite(t *testing.T) *site {
	t.Helper()
	const topic, group, read = kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLOperationRead
	acls := slices.Concat(
		allow(topic, "*", kmsg.ACLOperationDescribe), allow(topic, "orders", read), allow(topic, "empty", read),
		allow(topic, "copy", read, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribeConfigs), allow(topic, "new", kmsg.ACLOperationCreate),
		allow(group, "forebay", read), allow(group, "forebay-copy:0", read), allow(group, "seen", kmsg.ACLOperationDescribe),
		allow(kmsg.ACLResourceTypeTransactionalId, "forebay-copy:0", kmsg.ACLOperationWrite),
	)
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.AllowAutoTopicCreation(), kfake.SeedTopics(1, "orders", "copy", "secret", "empty"),
		kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "admin", "admin"), kfake.User("PLAIN", "gateway", "right-password", acls...))
	must(t, err)
	t.Cleanup(cluster.Close)
	s := &site{kafka: cluster, dir: t.TempDir()}
	admin := s.admin(t)
	for _, value := range []string{`{"id":1,"country":"DE"}`, `{"id":2,"country":"FR"}`, `{"id":3,"country":"7"}`} {
		must(t, admin.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(value)}).FirstErr())
	}
	admin.Close()
	db, err := sql.Open("sqlite", filepath.Join(s.dir, "shop.db"))
	must(t, err)
	_, err = db.ExecContext(t.Context(), "CREATE TABLE orders (id INTEGER)")
	must(t, err)
	must(t, db.Close())
	must(t, os.WriteFile(filepath.Join(s.dir, "text"), []byte("This is neither a directory nor a database, but plain text."), 0o600))
	return s
}

func (s *site) admin(t *testing.T, more ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(s.kafka.ListenAddrs()...), kgo.SASL(plain.Auth{User: "admin", Pass: "admin"}.AsMechanism()))...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

// connect returns the findings as lines.
func (s *site) connect(ctx context.Context, t *testing.T, text string, added ...sinks.Kind) string {
	t.Helper()
	findings, _ := validate.Connect(ctx, s.load(t, text, added...))
	return linesOf(findings)
}

func (s *site) load(t *testing.T, text string, added ...sinks.Kind) *config.File {
	t.Helper()
	path := filepath.Join(t.TempDir(), "forebay.toml")
	must(t, os.WriteFile(path, []byte(strings.NewReplacer("$DIR", s.dir, "$KAFKA", s.kafka.ListenAddrs()[0]).Replace(text)), 0o600))
	f, err := validate.Load(path, config.BuiltIn(kinds.All()...).With(added...))
	must(t, err)
	return f
}

func linesOf(findings []validate.Finding) string {
	var lines strings.Builder
	for _, finding := range findings {
		fmt.Fprintf(&lines, "%s %s: %s: %s\n", finding.Status, finding.Key, finding.Subject, finding.Message)
	}
	return lines.String()
}

func wantLines(t *testing.T, got string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)^" + pattern).MatchString(got) {
			t.Errorf("no line begins with %s in:\n%s", pattern, got)
		}
	}
}

// contents has each file below the directory with its bytes, and each directory with "".
func (s *site) contents(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, filepath.WalkDir(s.dir, func(path string, _ fs.DirEntry, err error) error {
		content, _ := os.ReadFile(path)
		all[path] = string(content)
		return err
	}))
	return all
}

// forbidChanges fails the test at each request that could change Kafka.
func (s *site) forbidChanges(t *testing.T) {
	reads := []kmsg.Key{
		kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.ListOffsets, kmsg.Fetch,
		kmsg.FindCoordinator, kmsg.OffsetFetch, kmsg.ListGroups, kmsg.DescribeGroups, kmsg.DescribeTransactions, kmsg.DescribeConfigs,
	}
	s.kafka.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		harmless := slices.Contains(reads, kmsg.Key(req.Key()))
		switch req := req.(type) {
		case *kmsg.MetadataRequest:
			harmless = !req.AllowAutoTopicCreation
		case *kmsg.CreateTopicsRequest:
			harmless = req.ValidateOnly
		}
		if !harmless {
			t.Errorf("Kafka got the request %s", kmsg.Key(req.Key()).Name())
		}
		return nil, nil, false
	})
}

// silent returns the address of a server that takes connections and never answers.
func silent(t *testing.T) net.Listener {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	return listener
}

// refusing returns an address on which nobody listens.
func refusing(t *testing.T) string {
	t.Helper()
	listener := silent(t)
	must(t, listener.Close())
	return listener.Addr().String()
}

func TestConnectPassesAGoodFile(t *testing.T) {
	s := newSite(t)
	got := s.connect(t.Context(), t, good)
	wantLines(t, got,
		`ok node: directory .*/data: does not exist yet`,
		`ok receiver.kafka: broker .*: connected and authenticated`,
		`ok receiver.kafka: topic "orders": has 1 partition, and the user has been granted Read`,
		`ok receiver.kafka: group "forebay": the user has the Read permission`,
		`ok sinks.files: mapping: accepts the newest 3 records`,
		`ok sinks.db: table "orders": exists and is compatible`,
		`ok sinks.copy: topic "copy": .* Write, Read and DescribeConfigs`,
		`unchecked sinks.copy: transactional id "forebay-copy:0"`)
	if regexp.MustCompile(`(?m)^(failed|warning)`).MatchString(got) {
		t.Error(got)
	}
}

func TestConnectNamesEachMistakeAndChangesNothing(t *testing.T) {
	s, dead, taken := newSite(t), refusing(t), silent(t).Addr().String()
	s.forbidChanges(t)
	before := s.contents(t)
	const login = `sasl = { mechanism = "PLAIN", user = "gateway", password = "right-password" }`
	for name, c := range map[string]struct{ from, to, want string }{
		"broker":           {`$KAFKA`, dead, `failed receiver.kafka: broker ` + dead + `: cannot connect .*correct the address in brokers`},
		"one dead broker":  {`$KAFKA`, dead + `", "$KAFKA`, `warning receiver.kafka: broker ` + dead + `: cannot connect`},
		"password":         {`right-password`, `wrong-password`, `failed receiver.kafka: broker .*(sasl.password|the credentials in the sasl table)`},
		"no login":         {login, ``, `failed receiver.kafka: broker .*add a sasl or tls table`},
		"topic":            {`["orders"]`, `["ordres"]`, `failed receiver.kafka: topic "ordres": does not exist: did you mean "orders"\?`},
		"right on topic":   {`["orders"]`, `["orders", "secret"]`, `failed receiver.kafka: topic "secret": .*grant the user Read on the topic`},
		"right on group":   {`group = "forebay"`, `group = "seen"`, `failed receiver.kafka: group "seen": .*grant the user Read on the group`},
		"hidden group":     {`group = "forebay"`, `group = "other"`, `failed receiver.kafka: group "other": .*grant the user Read on the group`},
		"pattern":          {`topics = ["orders"]`, `topicsPattern = "oredr.*"`, `failed receiver.kafka: pattern .*did you mean "order", as in "orders"`},
		"part of a name":   {`topics = ["orders"]`, `topicsPattern = "ord"`, `failed receiver.kafka: pattern .*only part of "orders"`},
		"right in pattern": {`topics = ["orders"]`, `topicsPattern = "orders|secret"`, `failed receiver.kafka: topic "secret": .*grant the user Read`},
		"no records":       {`["orders"]`, `["empty"]`, `unchecked sinks.files: mapping: the sink's topics have no records yet`},
		"store":            {`[sinks.files]`, "[sinks.lake.s3]\nendpoint = 'http://" + dead + "'\nbucket = 'lake'\naccessKey = 'a'\nsecretKey = 'b'\n[sinks.files]", `failed sinks.lake: .*is unreachable.*correct the address`},
		"sink's topics":    {`[sinks.files]`, "topicsPattern = 'emp.*'\n[sinks.files]\ntopics = ['empyt']", `warning sinks.files: topics: none of the sink's topics is available`},
		"data directory":   {`$DIR/data`, `$DIR/text/data`, `failed node: directory .*text is a file, not a directory`},
		"address":          {`127.0.0.1:0`, taken, `failed node: address .*is already in use.*node.http`},
		"posts":            {`[sinks.files]`, "[receivers.web.http]\nlisten = '" + taken + "'\n[sinks.files]", `failed receivers.web.http: address .*is already in use`},
		"directory":        {`$DIR/out`, `$DIR/text`, `failed sinks.files: directory .*is a file, not a directory`},
		"database":         {`shop.db`, `shpo.db`, `failed sinks.db: database .*shpo.db: does not exist and create = false`},
		"no database":      {`shop.db`, `text`, `failed sinks.db: database .*not a database`},
		"its directory":    {`shop.db`, `db/shop.db`, `failed sinks.db: database .*directory .*/db does not exist`},
		"table":            {`table = "orders"`, `table = "ordres"`, `failed sinks.db: table "ordres": does not exist and create = false`},
		"new table":        {`"orders", create = false`, `"t_{topic}"`, `ok sinks.db: table "t_orders": does not exist yet`},
		"column":           {`name = "id"`, `name = "number"`, `failed sinks.db: table "orders": is incompatible with the sink: .*number`},
		"sink's topic":     {`topic = "copy"`, `topic = "cpoy"`, `failed sinks.copy: topic "cpoy": does not exist: did you mean "copy"\?`},
		"right to write":   {`topic = "copy"`, `topic = "empty"`, `failed sinks.copy: topic "empty": .*grant the user Write and DescribeConfigs`},
		"right to create":  {`topic = "copy"`, "topic = 'other'\ncreate = true", `failed sinks.copy: topic "other": .*grant Create`},
		"new topic":        {`topic = "copy"`, "topic = 'new'\ncreate = true", `unchecked sinks.copy: topic "new": does not exist yet; the sink can create it`},
		"transactions":     {`topic = "copy"`, "topic = 'copy'\ngroup = 'g'", `failed sinks.copy: transactional id "g:0": .*grant the user Write`},
		"mapping":          {`json(value).country`, `value.country`, `failed sinks.files: mapping: refuses 3 of the newest 3 records; the first is orders/0 offset 0: .*json\(value\)`},
		"some records":     {`json(value).country" }]`, `int(json(value).country)" }]`, `failed sinks.files: mapping: refuses 2 of .*would block`},
		"parked records":   {`json(value).country" }]`, "int(json(value).country)\" }]\nrefused = 'park'", `warning sinks.files: mapping: refuses 2 of`},
		"filter":           {`file = `, "mapping.when = 'offset < 0'\nfile = ", `warning sinks.files: mapping: skips all .*when is false`},
		"registry":         {`[sinks.files]`, "[registries.main]\nurls = ['http://" + dead + "']\n[sinks.files]", `failed registries.main: server .*is unreachable`},
	} {
		t.Run(name, func(t *testing.T) {
			got := s.connect(t.Context(), t, strings.Replace(good, c.from, c.to, 1))
			wantLines(t, got, c.want)
			if strings.Contains(got, "-password") {
				t.Errorf("a password is shown:\n%s", got)
			}
		})
	}
	if diff := cmp.Diff(before, s.contents(t)); diff != "" {
		t.Error(diff)
	}
}

func TestConnectNamesADirectoryThatMayNotBeWritten(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("root may write everywhere")
	}
	s := newSite(t)
	must(t, os.Mkdir(filepath.Join(s.dir, "out"), 0o500))
	wantLines(t, s.connect(t.Context(), t, good), `failed sinks.files: directory .*cannot write to .*change its owner`)
}

func TestConnectWarnsOfAnotherConsumerInTheGroup(t *testing.T) {
	s := newSite(t)
	spark := s.admin(t, kgo.ClientID("spark"), kgo.ConsumerGroup("forebay"), kgo.ConsumeTopics("orders"))
	must(t, spark.PollFetches(t.Context()).Err())
	wantLines(t, s.connect(t.Context(), t, good), `warning receiver.kafka: group "forebay": is in use by client "spark"`)
}

// advertising is a listener that gives out another address than its own.
type advertising struct {
	net.Listener
	address net.Addr
}

func (l advertising) Addr() net.Addr { return l.address }

const onlyKafka = `node = { dataDir = "$DIR/data", http = "127.0.0.1:0" }
sinks.out.stdout = {}
[receiver.kafka]
topicsPattern = "t-.*"
`

func TestConnectNamesAWrongAdvertisedAddress(t *testing.T) {
	own, gone := silent(t), silent(t)
	must(t, gone.Close())
	listen := func(string, string) (net.Listener, error) { return advertising{own, gone.Addr()}, nil }
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(listen), kfake.SeedTopics(1, "t-1"))
	must(t, err)
	defer cluster.Close()
	got := (&site{cluster, t.TempDir()}).connect(t.Context(), t, onlyKafka+"brokers = ['"+own.Addr().String()+"']")
	wantLines(t, got, `failed receiver.kafka: broker 0 at its advertised address `+gone.Addr().String()+`.*advertised.listeners`)
}

func TestConnectNamesMistakesOfTLS(t *testing.T) {
	issuer := httptest.NewTLSServer(nil)
	issuer.Close()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.TLS(&tls.Config{Certificates: issuer.TLS.Certificates}), kfake.SeedTopics(1, "t-1"))
	must(t, err)
	defer cluster.Close()
	s := &site{cluster, t.TempDir()}
	must(t, os.WriteFile(filepath.Join(s.dir, "ca.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw}), 0o600))
	for keys, want := range map[string]string{
		"":                       `failed receiver.kafka: broker .*add a sasl or tls table`,
		"tls = {}":               `failed receiver.kafka: broker .*not trusted.*set tls.ca`,
		"tls.ca = '$DIR/ca.pem'": `ok receiver.kafka: pattern "t-.\*": selects 1 topic: t-1`,
	} {
		wantLines(t, s.connect(t.Context(), t, onlyKafka+"brokers = ['$KAFKA']\n"+keys), want)
	}
}

func TestConnectSamplesEachOfManyTopics(t *testing.T) {
	var topics []string
	var records []*kgo.Record
	for i := range 200 {
		topics = append(topics, fmt.Sprint("t-", i))
		records = append(records, &kgo.Record{Topic: topics[i], Value: []byte("v")})
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(3, topics...))
	must(t, err)
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	must(t, err)
	defer client.Close()
	must(t, client.ProduceSync(t.Context(), records...).FirstErr())
	got := (&site{cluster, t.TempDir()}).connect(t.Context(), t, onlyKafka+"brokers = ['$KAFKA']")
	wantLines(t, got, `ok receiver.kafka: pattern .*selects 200 topics: .* and 195 more`, `ok receiver.kafka: group`, `ok sinks.out: format: accepts the newest 200 records`)
}

func TestConnectGivesEachServerThatHangsALine(t *testing.T) {
	s := newSite(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	got := s.connect(ctx, t, strings.ReplaceAll(`node = { dataDir = "$DIR/data", http = "127.0.0.1:0" }
receiver.kafka = { brokers = ["HANGS"], topics = ["orders"] }
registries.main.urls = ["http://HANGS"]
sinks.pg.postgres = { dsn = "postgres://u@HANGS/shop", table = "t" }
sinks.my.mysql = { dsn = "mysql://u@HANGS/shop", table = "t" }
sinks.hook.http.url = "http://HANGS/events"
sinks.search.opensearch = { url = "http://HANGS", index = "t" }
sinks.copy.kafka = { brokers = ["HANGS"], topic = "copy" }
`, "HANGS", silent(t).Addr().String()))
	for _, key := range []string{"receiver.kafka", "registries.main", "sinks.pg", "sinks.my", "sinks.hook", "sinks.search", "sinks.copy"} {
		wantLines(t, got, `failed `+key+`: .*no response within`)
	}
}

func TestConnectTriesHTTPServersWithoutPosting(t *testing.T) {
	var mu sync.Mutex
	var hookGot []string
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		hookGot = append(hookGot, r.Method+" "+r.URL.Path)
		http.NotFound(w, r)
	}))
	defer hook.Close()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "right" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
	}))
	defer registry.Close()
	got := newSite(t).connect(t.Context(), t, good+fmt.Sprintf(`
[sinks.hook.http]
url = "%s/secret-path"
[registries]
good = { urls = [%[2]q], user = "u", password = "right" }
bad = { urls = [%[2]q], user = "u", password = "wrong" }
`, hook.URL, registry.URL))
	wantLines(t, got, `ok sinks.hook: server .*is reachable`, `unchecked sinks.hook: url: .*cannot be checked without sending records`,
		`ok registries.good: `, `failed registries.bad: .*401.*check the credentials \(user and password`)
	mu.Lock()
	defer mu.Unlock()
	if !slices.Equal(hookGot, []string{"HEAD /"}) || strings.Contains(got, "secret-path") {
		t.Errorf("the webhook got %q, and the lines are:\n%s", hookGot, got)
	}
}

// These are the settings and the sink of another module's kind. A call of Open would panic.
type (
	foreignSettings struct{}
	foreignSink     struct{ sinks.Sink }
)

func (*foreignSettings) Validate(sinks.Setup, sinks.Report)               {}
func (*foreignSettings) Place() sinks.Place                               { return sinks.Place{} }
func (*foreignSettings) Check(context.Context, sinks.Env) (string, error) { return "", nil }
func (*foreignSettings) New(sinks.Env) (sinks.Sink, error)                { return foreignSink{}, nil }
func (foreignSink) Destination() string                                   { return "queue:q" }

func TestConnectDoesNotVouchForAForeignKind(t *testing.T) {
	kind := sinks.Kind{Name: "queue", Guarantee: sinks.AtLeastOnce, Defaults: func() sinks.Settings { return new(foreignSettings) }}
	got := newSite(t).connect(t.Context(), t, good+"[sinks.own]\nmapping.value = 'value.country'\nqueue = {}\n", kind)
	wantLines(t, got, `unchecked sinks.own: destination queue:q: sink kind queue cannot check the destination`, `failed sinks.own: mapping: refuses 3 of`)
}

func TestConnectWarnsOfDebeziumEventsReadAsJSON(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "marked", "plain", "dbz.shop.items", "__debezium-heartbeat.dbz"))
	must(t, err)
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	must(t, err)
	defer client.Close()
	must(t, client.ProduceSync(t.Context(),
		&kgo.Record{Topic: "marked", Value: []byte(`{"price":"B88=","__op":"c"}`)}, &kgo.Record{Topic: "plain", Value: []byte(`{"id":1}`)}).FirstErr())
	got := (&site{cluster, t.TempDir()}).connect(t.Context(), t, `node = { dataDir = "$DIR/data", http = "127.0.0.1:0" }
receiver.kafka = { brokers = ["$KAFKA"], topics = ["marked", "plain", "dbz.shop.items"] }
sinks.marked = { topics = ["marked"], mapping.fields = "json", sqlite = { path = "$DIR/a.db", table = "t" } }
sinks.sibling = { topics = ["dbz.shop.items"], mapping.fields = "json", sqlite = { path = "$DIR/b.db", table = "t" } }
sinks.plain = { topics = ["plain"], mapping.fields = "json", sqlite = { path = "$DIR/c.db", table = "t" } }
sinks.accepted = { mapping = { fields = "json", acceptUndecoded = true }, sqlite = { path = "$DIR/d.db", table = "t" } }`)
	wantLines(t, got, `warning sinks.marked: mapping: .*Debezium.*__op`, `warning sinks.sibling: mapping: .*Debezium.*__debezium-heartbeat.dbz`)
	if strings.Count(got, "appears to contain") != 2 {
		t.Errorf("want two warnings about Debezium in:\n%s", got)
	}
}

func TestConnectWarnsOfListedFieldsThatNoRecordHas(t *testing.T) {
	schemas := new(registrytest.Registry)
	server := httptest.NewServer(schemas)
	defer server.Close()
	shop := registrytest.NewShop(t, schemas.Add)
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "json", "avro", "bare"))
	must(t, err)
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	must(t, err)
	defer client.Close()
	must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "json", Value: []byte(`{"id":1,"passwordHash":"x","user":{"ssn":"1"}}`)},
		&kgo.Record{Topic: "avro", Value: shop.OrderV2}, &kgo.Record{Topic: "bare", Value: []byte{2}}).FirstErr())
	s := &site{cluster, t.TempDir()}
	must(t, os.WriteFile(s.dir+"/a.avsc", []byte(`{"type":"record","name":"A","fields":[{"name":"id","type":"int"}]}`), 0o600))
	got := s.connect(t.Context(), t, `node = { dataDir = "$DIR/data", http = "127.0.0.1:0" }
receiver.kafka = { brokers = ["$KAFKA"], topics = ["json", "avro", "bare"] }
registries.main.urls = ["`+server.URL+`"]
[sinks.lines]
topics = ["json"]
mapping = { exclude = ["password_hash", "user.ssn"], mask = { ssn = "***" } }
file.dir = "$DIR/lines"
[sinks.typed]
topics = ["avro"]
mapping = { fields = "registry", exclude = ["token", "address.city", "adress.city"] }
sqlite = { path = "$DIR/a.db", table = "t" }
[sinks.bare]
topics = ["bare"]
mapping = { fields = "avro", schemaFile = "$DIR/a.avsc", rename = { id = "n", di = "m" } }
sqlite = { path = "$DIR/b.db", table = "t" }`)
	wantLines(t, got, `warning sinks.lines: mapping: mapping.mask lists "ssn"`, `warning sinks.typed: mapping: mapping.exclude lists "adress.city"`,
		`warning sinks.bare: mapping: mapping.rename lists "di"`, `ok sinks.typed: mapping: accepts the newest 1 record`)
	if strings.Count(got, "sampled records has that field") != 3 {
		t.Errorf("want three warnings about fields in:\n%s", got)
	}
}
