package node

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/node/intake"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

// kafkaReceiver is a table [receivers.NAME.kafka] for the topic orders.
func kafkaReceiver(name string, brokers []string, more string) string {
	return fmt.Sprintf("[receivers.%s.kafka]\nbrokers = [%s]\ntopics = [\"orders\"]\nmetadataRefresh = \"100ms\"\n%s\n", name, quoted(brokers), more)
}

// startWithout starts a node whose file has named receivers in p.sinks, and no short form.
func (p *place) startWithout() *running {
	p.t.Helper()
	short := *p
	short.topics, short.brokers, short.sinks = []string{"orders"}, []string{"127.0.0.1:1"}, p.fileSink("files", "")
	return short.startChanged(func(f *config.File) {
		text := fmt.Sprintf("node.dataDir = %q\n%s", p.path("data"), p.sinks)
		named, err := Parse(p.path("forebay.toml"), []byte(text))
		if err != nil {
			p.t.Fatal(err)
		}
		f.Receiver.Kafka, f.Receivers, f.Sinks = named.Receiver.Kafka, named.Receivers, named.Sinks
	})
}

// awaitValues waits for a file sink to have as many values as wanted, and compares them as
// multisets.
func (p *place) awaitValues(dir string, want ...string) {
	p.t.Helper()
	await.That(p.t, "the values of "+dir, func() bool { return len(p.values(dir)) >= len(want) }, func() string { return fmt.Sprintf("%+v", p.values(dir)) })
	if got := slices.Sorted(slices.Values(p.values(dir))); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		p.t.Errorf("%s has %q, want %q", dir, got, want)
	}
}

// awaitFinding waits for a problem of a receiver that has all the words.
func (r *running) awaitFinding(receiver string, words ...string) {
	r.t.Helper()
	var found []api.Finding
	await.That(r.t, fmt.Sprintf("a problem of %s with %q", receiver, words), func() bool {
		found = admin.FullStatus(r.t.Context(), r.API).Problems
		return slices.ContainsFunc(found, func(f api.Finding) bool {
			return f.Subject == receiver && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(f.Text, w) })
		})
	}, func() string { return fmt.Sprintf("%+v", found) })
}

func TestRecordsOfTwoReceiversStayApart(t *testing.T) {
	t.Parallel()
	home, eu := newBroker(t, 1, "orders"), newBroker(t, 1, "orders")
	home.produce("orders", 0, "h0", "h1")
	eu.produce("orders", 0, "e0", "e1")
	p := newPlace(t, home, "orders")
	p.sinks = kafkaReceiver("eu", eu.k.ListenAddrs(), "") +
		p.fileSink("files", `topics = ["orders"]`) +
		p.fileSink("ofEU", `receivers = ["eu"]`) +
		p.fileSink("ofHome", `topics = ["default:orders"]`) +
		p.fileSink("mapped", `mapping.value = 'receiver + "/" + topic'`) +
		p.fileSink("picky", "refused = \"park\"\n"+`mapping.value = 'value == "e1" ? string(int(value)) : value'`) +
		p.fileSink("split", "") + "path = \"from={receiver}/topic={topic}\"\n" +
		fmt.Sprintf("[sinks.table.sqlite]\npath = %q\ntable = \"t\"\n", p.path("t.db"))
	r := p.up()
	p.awaitValues("files", "h0", "h1", "e0", "e1")
	p.awaitValues("ofEU", "e0", "e1")
	p.awaitValues("ofHome", "h0", "h1")
	p.awaitValues("mapped", "default/orders", "default/orders", "eu/orders", "eu/orders")
	p.awaitValues("picky", "h0", "h1", "e0") // h1 has the partition and offset of the refused e1
	p.awaitValues("split/from=eu/topic=orders", "e0", "e1")
	p.awaitValues("split/from=default/topic=orders", "h0", "h1")
	if parked := r.parked(); len(parked) != 1 || parked[0].Topic != "eu:orders" || parked[0].Offset != 1 {
		t.Fatalf("parked are %+v", parked)
	} else if rec, err := r.ParkedRecord(t.Context(), 0, parked[0].ID); err != nil || string(rec.Value) != "e1" {
		t.Errorf("the parked record is %q, %v", rec.Value, err)
	}
	for dir, begins := range map[string]string{"ofEU": `{"receiver":"eu","topic":"orders","partition":0,`, "ofHome": `{"topic":"orders","partition":0,`} {
		names, _ := filepath.Glob(filepath.Join(p.path(dir), "batch-*.jsonl"))
		if text, _ := os.ReadFile(names[0]); !strings.HasPrefix(string(text), begins) {
			t.Errorf("%s begins with %.60s, want %s", dir, text, begins)
		}
	}
	if got := r.metricLabel("forebay_receiver_records_total", "receiver"); !slices.Equal(got, []string{"eu"}) {
		t.Errorf("the label receiver has the values %q", got)
	}
	if got := r.metricLabel("forebay_receiver_records_total", "lane"); len(got) != 2 {
		t.Errorf("the records are counted in %d series, want 2", len(got))
	}
	await.That(t, "both groups to have their offsets", func() bool { return home.committed("orders", 0) == 2 && eu.committed("orders", 0) == 2 })
	r.awaitDelivered("table", 4)
	r.stop()
	db, err := sql.Open("sqlite", p.path("t.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var keys string
	err = db.QueryRowContext(t.Context(), `SELECT group_concat(k, ' ') FROM (SELECT topic || '@' || "offset" AS k FROM t ORDER BY 1)`).Scan(&keys)
	if want := "eu:orders@0 eu:orders@1 orders@0 orders@1"; err != nil || keys != want {
		t.Errorf("the table has %q, %v; want %q", keys, err, want)
	}
}

func TestALaterReceiverHasItsOwnFormation(t *testing.T) {
	t.Parallel()
	home, eu, us := newBroker(t, 1, "orders"), newBroker(t, 1, "orders"), newBroker(t, 1, "orders")
	home.produce("orders", 0, "h0")
	eu.produce("orders", 0, "e0", "e1", "e2")
	us.produce("orders", 0, "u0")
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 2, -1)
	if err := eu.admin.CommitAllOffsets(t.Context(), "forebay", offsets); err != nil {
		t.Fatal(err)
	}
	p := newPlace(t, home, "orders")
	r := p.up()
	p.awaitValues("files", "h0")
	r.stop()

	p.sinks += kafkaReceiver("eu", eu.k.ListenAddrs(), "") + kafkaReceiver("us", us.k.ListenAddrs(), `startFrom = "latest"`) +
		kafkaReceiver("down", []string{"127.0.0.1:1"}, "")
	r = p.start()
	r.awaitNext("us:orders", 0, 1)
	r.awaitFinding("down", "cannot reach any Kafka broker")
	us.produce("orders", 0, "u1")
	home.produce("orders", 0, "h1")
	p.awaitValues("files", "h0", "h1", "e2", "u1")
}

// What was taken in for a sink is delivered, although the sink has since left that receiver.
func TestASinkNarrowsItsReceivers(t *testing.T) {
	t.Parallel()
	home, eu := newBroker(t, 1, "orders"), newBroker(t, 1, "orders")
	p := newPlace(t, home, "orders")
	second := kafkaReceiver("eu", eu.k.ListenAddrs(), "")
	p.sinks = second + p.fileSink("files", `receivers = ["default", "eu"]`)
	r := p.up()
	if err := r.PauseSink(t.Context(), "files", true); err != nil {
		t.Fatal(err)
	}
	eu.produce("orders", 0, "e0")
	r.awaitNext("eu:orders", 0, 1)
	await.That(t, "the cut", func() bool { return len(r.batches()) > 0 })
	r.stop()

	p.sinks = second + p.fileSink("files", `receivers = ["default"]`)
	r = p.up()
	eu.produce("orders", 0, "e1")
	r.awaitNext("eu:orders", 0, 2)
	home.produce("orders", 0, "h0")
	if err := r.PauseSink(t.Context(), "files", false); err != nil {
		t.Fatal(err)
	}
	p.awaitValues("files", "e0", "h0")
}

func TestARenamedReceiverIsRefused(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "orders")
	b.produce("orders", 0, "0")
	p := newPlace(t, b, "orders")
	files := p.sinks
	r := p.up()
	p.awaitValues("files", "0")
	r.stop()
	b.produce("orders", 0, "1")

	renamed := files + kafkaReceiver("eu", p.brokers, `group = "other"`)
	p.sinks = renamed
	r = p.startWithout()
	r.awaitFinding("eu", `consumed by receiver "default"`, "[receivers.default.kafka]", "accept-cluster kfake")
	r.stop()
	p.wantValues("files", []string{"0"})

	p.sinks = files + kafkaReceiver("default", p.brokers, "")
	r = p.startWithout()
	p.awaitValues("files", "0", "1")
	r.stop()

	p.sinks = renamed
	r = p.startWithout()
	r.awaitFinding("eu", "accept-cluster")
	if err := r.AcceptCluster(t.Context(), "another"); !errors.Is(err, api.ErrConflict) {
		t.Errorf("accepting another id gives %v", err)
	}
	if err := r.AcceptCluster(t.Context(), "kfake"); err != nil {
		t.Fatal(err)
	}
	p.awaitValues("files", "0", "1", "0", "1")
}

func TestTwoReceiversOnOneCluster(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "orders")
	b.produce("orders", 0, "0")
	p := newPlace(t, b, "orders")
	r := p.up()
	p.awaitValues("files", "0")
	r.stop()

	// twin is in the first receiver's group. It uses another address, so the check of the
	// configuration cannot see that.
	p.sinks += kafkaReceiver("again", p.brokers, `group = "again"`) +
		kafkaReceiver("twin", []string{testserver.NewProxy(t, p.brokers[0]).Addr}, "")
	r = p.start()
	r.awaitFinding("twin", "receivers.twin.kafka.group")
	b.produce("orders", 0, "1")
	p.awaitValues("files", "0", "1", "0", "1")

	if err := r.AcceptCluster(t.Context(), "kfake"); !errors.Is(err, api.ErrConflict) {
		t.Errorf("an operator's consent lets twin share the group: %v", err)
	}
}

func TestAGapOfANamedReceiver(t *testing.T) {
	t.Parallel()
	home, eu := newBroker(t, 1, "orders"), newBroker(t, 1, "orders")
	p := newPlace(t, home, "orders")
	p.sinks += kafkaReceiver("eu", eu.k.ListenAddrs(), "")
	p.up().stop()
	eu.produce("orders", 0, "e0", "e1", "e2")
	eu.expire("orders", 0, 2)
	r := p.start()
	r.awaitFinding("eu:orders", "`forebay gaps skip eu:orders 0`")
	if _, err := r.SkipGap(t.Context(), "orders", 0, false); !errors.Is(err, api.ErrConflict) {
		t.Errorf("skipping the other receiver's partition gives %v", err)
	}
	if gap, err := r.SkipGap(t.Context(), "eu:orders", 0, false); err != nil || gap.Topic != "eu:orders" || gap.Last != 1 {
		t.Fatalf("skipped %+v, %v", gap, err)
	}
	p.awaitValues("files", "e2")
}

func TestAnotherClusterIsAcceptedForOneReceiver(t *testing.T) {
	t.Parallel()
	first, second := newBroker(t, 1, "orders", "views"), newBroker(t, 1, "orders", "views")
	p := newPlace(t, nil, "orders") // the default receiver is down throughout
	files := p.sinks
	eu := func(b *broker) string {
		return strings.Replace(kafkaReceiver("eu", b.k.ListenAddrs(), ""), `"orders"`, `"orders", "views"`, 1)
	}
	first.produce("orders", 0, "first")
	second.produce("orders", 0, "second")
	p.sinks = files + eu(first)
	r := p.start()
	p.awaitValues("files", "first")
	r.stop()
	p.sinks = files + eu(second)
	r = p.start()
	r.awaitFinding("eu", "Point receivers.eu.kafka.brokers")
	if err := r.AcceptCluster(t.Context(), "kfake"); err != nil {
		t.Fatal(err)
	}
	p.awaitValues("files", "first", "second")
}

func TestPrefixedTopicsWaitForTheUpgrade(t *testing.T) {
	t.Parallel()
	r := newPlace(t, nil, "orders").start()
	r.awaitLead()
	_, lead := r.view()
	old := errors.New("a node runs 0.2")
	begin := func(name, topic string) error {
		l := intake.New(1).NewLog(lead.Term, config.Source{Name: name}, func() error { return old })
		return l.SetBases(context.Background(), []record.Base{{Topic: topic}})
	}
	if err := begin("eu", "eu:clicks"); !errors.Is(err, old) {
		t.Errorf("a named receiver gets %v", err)
	}
	if err := begin("default", "views"); err != nil {
		t.Errorf("the default receiver gets %v", err)
	}
	old = nil
	if err := begin("eu", "eu:"+strings.Repeat("x", record.MaxTopic)); err == nil || !strings.Contains(err.Error(), "longer than 249") {
		t.Errorf("a long topic gets %v", err)
	}
	if got := lead.Term.Topics(); !slices.Equal(got, []string{"views"}) {
		t.Errorf("the log has the topics %q", got)
	}
}

func TestAGatewayWithoutKafkaIsReady(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil)
	p.sinks += fmt.Sprintf("[receivers.web.http]\nlisten = %q\n", freeAddress(t))
	r := p.startWithout()
	await.That(t, "the node to be ready", func() bool { return len(r.Ready()) == 0 }, func() string { return fmt.Sprintf("%+v", r.Ready()) })
	if got := r.lane0().Receivers; len(got) != 1 || got[0].Name != "web" || got[0].Kind != api.ReceiverHTTP {
		t.Errorf("the receivers are %+v", got)
	}
	if lag, err := r.Lag(t.Context()); err != nil || len(lag.Partitions)+len(lag.Problems) > 0 {
		t.Errorf("the lag is %+v, %v", lag, err)
	}
	r.stop()
}
