package whole

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/changes"
	"forebay/internal/test/testserver"
)

// storeLatency is added to each request to MinIO, including those of the catalog and of Spark.
const storeLatency = 30 * time.Millisecond

// slowStore is an Iceberg catalog whose tables are in MinIO, behind a proxy that stands in for the way to S3.
type slowStore struct {
	catalog *testserver.Server
	isSlow  atomic.Bool
}

func newSlowStore(t *testing.T) *slowStore {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures Iceberg upserts on a slow object store; run it with `make bench NAME=slow-store`")
	}
	s := &slowStore{}
	minio := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: testserver.MinIO(t, testserver.Options{}).Addr})
	minio.Transport = &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.isSlow.Load() {
			<-time.After(storeLatency)
		}
		minio.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	s.catalog = testserver.IcebergOnMinIO(t, &testserver.Server{Addr: proxy.Listener.Addr().String()})
	return s
}

// TestSlowStoreFiles is TestMerge for a table whose partitions keep its 1,000 files apart. The key says
// nothing about the partition, and most changes move their rows to another one.
func TestSlowStoreFiles(t *testing.T) {
	store := newSlowStore(t)
	m := newMerging(t, changeEvents{rows: 1_000_000, perRound: 1000}, store.catalog, "PARTITIONED BY (bucket(1000, customer))")
	files := m.spark.SQL("SELECT count(*) FROM db." + byForebay + ".data_files")
	store.isSlow.Store(true)
	report := m.run()
	store.isSlow.Store(false)
	m.compare()
	publish(t, "slow-store-files", fmt.Sprintf("The table has %d data files, and each request takes %v longer.\n%s", files, storeLatency, report))
}

const (
	databaseTables, busyTables = 200, 10
	// Each table begins with changesPerRound changes. Each round then gives as many to each busy table.
	changesPerRound, databaseRounds = 1000, 5
)

// TestSlowStoreTables copies 200 topics into 200 tables with one sink, and then changes ten of them.
func TestSlowStoreTables(t *testing.T) {
	d := &slowDatabase{slowStore: newSlowStore(t), staging: newStaging(t, nil)}
	for table := range databaseTables {
		d.createTopic(d.name(table), 1)
		d.sources = append(d.sources, changes.NewSource(rand.New(rand.NewPCG(79, uint64(table))), changesPerRound))
	}
	d.isSlow.Store(true)
	d.start()
	var out strings.Builder
	out.WriteString("| round | changed tables | seconds | tables with commits | peak memory, MiB |\n|---|---|---|---|---|\n")
	before := make([]string, databaseTables)
	for round := range databaseRounds + 1 {
		changed := busyTables
		if round == 0 {
			changed = databaseTables
		}
		seconds, committed := d.deliver(changed), 0
		for table := range before {
			if now := d.metadataOf(table); now != before[table] {
				before[table], committed = now, committed+1
			}
		}
		fmt.Fprintf(&out, "| %d | %d | %.1f | %d | %d |\n", round, changed, seconds, committed, d.used(d.gateway.processes[0].PID()).peak>>20)
	}
	publish(t, "slow-store-tables", out.String())
}

// slowDatabase is a gateway that copies a topic of change events into each table.
type slowDatabase struct {
	*slowStore
	*staging
	sources []*changes.Source
	gateway *live
	// offsets counts those of all topics.
	offsets int64
}

func (*slowDatabase) name(table int) string { return fmt.Sprint("table_", table) }

func (d *slowDatabase) start() {
	j := d.job(d.t, scenario{}, "")
	path, err := configure(j.Dir, "forebay/database.toml", struct {
		job
		HTTP, Catalog string
	}{j, j.address(1), "http://" + d.catalog.Addr})
	d.check(err)
	d.gateway = startWith(d.t, j, path)
	d.t.Cleanup(d.gateway.stop)
}

// deliver changes the first tables, and measures from Kafka to the commits. The drain ends the gathering.
func (d *slowDatabase) deliver(tables int) (seconds float64) {
	var records []*kgo.Record
	for table, source := range d.sources[:tables] {
		for range changesPerRound {
			for _, m := range source.Debezium() {
				records = append(records, &kgo.Record{Topic: d.name(table), Key: m.Key, Value: m.Value})
			}
		}
	}
	d.check(d.producer.BeginTransaction())
	d.check(d.producer.ProduceSync(d.t.Context(), records...).FirstErr())
	d.offsets += int64(len(records) + tables) // with the transaction's markers
	began := time.Now()
	d.commit()
	d.gateway.until(d.t, "the intake", d.hasLogged)
	ctx, cancel := context.WithTimeout(d.t.Context(), runTimeout)
	defer cancel()
	if drain, err := d.gateway.client.DrainAndAwait(ctx, func(api.Drain) {}); !drain.Drained {
		d.t.Fatalf("the drain ends with %+v: %v\n%s", drain, err, d.gateway.processes[0].said())
	}
	seconds = time.Since(began).Seconds()
	_, err := d.gateway.client.Drain(ctx, api.DrainOrder{Undo: true})
	d.check(err)
	return seconds
}

func (d *slowDatabase) hasLogged(ctx context.Context) bool {
	status, _ := d.gateway.client.Status(ctx)
	var logged int64
	for _, lane := range status.Lanes {
		for _, p := range lane.Partitions {
			logged += max(0, p.Next)
		}
	}
	return logged >= d.offsets
}

// metadataOf returns the location of a table's metadata file, which each commit changes.
func (d *slowDatabase) metadataOf(table int) string {
	request, err := http.NewRequestWithContext(d.t.Context(), http.MethodGet, "http://"+d.catalog.Addr+"/v1/namespaces/db/tables/"+d.name(table), nil)
	d.check(err)
	response, err := http.DefaultClient.Do(request)
	d.check(err)
	defer response.Body.Close()
	var answer struct {
		Location string `json:"metadata-location"`
	}
	d.check(json.NewDecoder(response.Body).Decode(&answer))
	return answer.Location
}
