package e2e_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/base/certs"
	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// alerted is a cluster that Prometheus watches.
type alerted struct {
	*cluster
	*monitoring
	t         *testing.T
	kafka     *broker
	topic     string
	odd       string // a topic that does not exist at first
	keys, out string // directories of the certificates, and of the sinks
	disk      string // of the first node
}

// TestAlerts causes the fault behind each alert, and then removes it. Each alert must fire and
// resolve.
func TestAlerts(t *testing.T) {
	a := newAlerted(t)
	a.missingTopicAndOldCertificates()
	a.refusalsAndAFullLog()
	a.parkedRecordsAccumulate()
	a.deliveredFileDisappears()
	a.drainIsForgotten()
	a.detachedSinkIsOvertaken()
	a.nodesDie()
	a.postsAreRefused()
	a.checkDashboard()
	if len(a.unproven) > 0 {
		t.Errorf("never seen to fire and to resolve: %v", a.unproven)
	}
}

func newAlerted(t *testing.T) *alerted {
	t.Helper()
	a := &alerted{t: t, kafka: newBroker(t, sharedKafka(t)), keys: t.TempDir(), out: t.TempDir(), disk: smallDisk(t, 512<<20)}
	a.odd = a.kafka.prefix + "-odd"
	a.issue(10)
	node, database := 0, "postgres://postgres@"+testserver.Postgres(t, testserver.Options{}).Addr+"/postgres"
	a.cluster = newCluster(t, 190, clusterOptions{
		wal: "compression = \"none\"\nmaxBytes = \"64MiB\"\nscrubRate = \"16MiB\"\nsnapshotBytes = \"1MiB\"",
		settings: func(s *settings) {
			a.topic = s.topics[0]
			s.topics = append(s.topics, a.odd)
			s.receiver = "backpressure = { enabled = true, initialRate = 100000, minRate = 100000 }"
			own := filepath.Join(a.keys, nodeID(node))
			s.cluster += fmt.Sprintf("\ntls = { cert = %q, key = %q, ca = %q }", own+".crt", own+".key", filepath.Join(a.keys, "ca.crt"))
			s.sinks = continuousAudit
			for _, policy := range []string{"block", "park", "drop"} {
				s.sinks += fmt.Sprintf("[sinks.%s]\ntopics = [%q]\nrefused = %[1]q\naudit = false\nfile = { dir = %[3]q, shared = true, encoding = \"utf8\" }\n",
					policy, a.odd, filepath.Join(a.out, policy))
			}
			s.sinks += fmt.Sprintf("[sinks.files]\nbackoff.max = \"500ms\"\nfile = { dir = %q, shared = true }\n", filepath.Join(a.out, "files"))
			// This sink receives no records. It only gives the nodes a connection pool.
			s.sinks += fmt.Sprintf("[sinks.table]\ntopics = [%q]\naudit = false\nmapping.when = 'false'\npostgres = { dsn = %q, table = 't' }\n", a.odd, database)
			if node == 0 {
				s.dataDir = filepath.Join(a.disk, "data")
			}
			node++
		},
	})
	for _, n := range a.nodes {
		n.start()
	}
	a.monitoring = newMonitoring(t, a.nodes)
	return a
}

func (a *alerted) issue(days time.Duration) {
	a.must(certs.Make(a.keys, []string{"n1", "n2", "n3"}, days*24*time.Hour))
}

func (a *alerted) must(errs ...error) {
	a.t.Helper()
	if err := errors.Join(errs...); err != nil {
		a.t.Fatal(err)
	}
}

// do repeats a command until it succeeds, because an election may be under way.
func (a *alerted) do(args ...string) {
	a.t.Helper()
	var said string
	await.That(a.t, fmt.Sprint(args), func() bool {
		var code int
		_, said, code = a.nodes[0].command(args...)
		return code == 0
	}, func() string { return said })
}

func (a *alerted) missingTopicAndOldCertificates() {
	alerts := []string{"ReceiverInTrouble", "PartitionStopped", "NodeNotReady", "CertificateExpires"}
	a.fire(alerts...)
	a.kafka.create(a.odd, 1)
	a.issue(365)
	a.resolve(alerts...)
}

func small(*rand.Rand) *kgo.Record { return &kgo.Record{Value: []byte("x")} }

func (a *alerted) refusalsAndAFullLog() {
	a.p.send(a.t.Context(), 100, small)
	await.That(a.t, "the sinks to be known", func() bool {
		return a.had("count(job_sink_lane:forebay_sink_dropped_records:max) == 15") && a.had("sum(forebay_sink_delivered_records_total) == 100")
	})
	await.That(a.t, "an idle connection in a pool with the default limit", func() bool {
		return a.had(`forebay_pool_max_connections{database="postgres",user="postgres"} == 16 and forebay_pool_waiting_requests == 0` +
			` and ignoring(state) forebay_pool_connections{state="busy"} == 0 and ignoring(state) forebay_pool_connections{state="idle"} > 0`)
	})
	a.must(a.kafka.client.ProduceSync(a.t.Context(), &kgo.Record{Topic: a.odd, Value: []byte{0xff}}).FirstErr())
	makeRoom := ballast(a.t, a.disk, 100<<20)
	a.fire("RecordsDropped")
	a.fire("SinkStopped", "RecordsParked", "DiskFillsUp")
	makeRoom()
	var parked []api.Parked
	a.nodes[0].ask(&parked, "parked", "list")
	a.do("parked", "discard", "--lane", fmt.Sprint(parked[0].Lane), fmt.Sprint(parked[0].ID))

	files := filepath.Join(a.out, "files")
	a.must(os.Rename(files, files+".away"))
	for os.WriteFile(files, nil, 0o600) != nil { // the sink has made the directory again
		a.must(os.RemoveAll(files))
	}
	a.p.send(a.t.Context(), 2400, heavy)
	a.p.send(a.t.Context(), 60000, small)
	a.loadOf(200, small)
	full := []string{"SinkFailing", "SinkBehind", "LogFillsUp", "IntakeHeld", "KafkaLagGrows"}
	a.fire(full...)
	a.resolve("RecordsDropped", "RecordsParked", "DiskFillsUp")
	for _, n := range a.nodes {
		a.lint(n)
	}

	a.stopLoad()
	a.must(os.Remove(files), os.Rename(files+".away", files))
	for _, n := range a.nodes {
		n.settings.sinks = strings.Replace(n.settings.sinks, `refused = "block"`, `refused = "park"`, 1)
		n.configure()
	}
	a.do("config", "reload")
	a.resolve(append(full, "SinkStopped")...)
}

// parkedRecordsAccumulate has the sinks refuse most of their records, until those nearly reach their limit.
func (a *alerted) parkedRecordsAccumulate() {
	produce := func(records int, value []byte) {
		for range records {
			a.must(a.kafka.client.ProduceSync(a.t.Context(), &kgo.Record{Topic: a.odd, Value: value}).FirstErr())
		}
	}
	// Two sinks park each record, and the limit is a quarter of wal.maxBytes.
	produce(14, bytes.Repeat([]byte{0xff}, 512<<10))
	a.fire("LimitNear", "DataAtRisk")
	produce(40, []byte("valid"))
	a.do("parked", "discard", "--all")
	a.resolve("LimitNear", "DataAtRisk")
}

// deliveredFileDisappears hides the file of a new batch, which the log is certain to have still.
func (a *alerted) deliveredFileDisappears() {
	a.t.Helper()
	older := a.deliveredFiles()
	a.p.send(a.t.Context(), 10, small)
	var file string
	await.That(a.t, "a new file", func() bool {
		for _, file = range a.deliveredFiles() {
			if !slices.Contains(older, file) {
				return true
			}
		}
		return false
	})
	hidden := filepath.Join(a.out, "hidden")
	a.must(os.Rename(file, hidden))
	a.fire("AuditFailed")
	a.must(os.Rename(hidden, file))
	a.resolve("AuditFailed")
}

// deliveredFiles lists the finished files of the sink "files".
func (a *alerted) deliveredFiles() (files []string) {
	a.t.Helper()
	a.must(filepath.WalkDir(filepath.Join(a.out, "files"), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".jsonl") && !strings.HasPrefix(entry.Name(), ".") {
			files = append(files, path)
		}
		return err
	}))
	return files
}

// drainIsForgotten holds the intake. The drain itself may fail, because a record is parked.
func (a *alerted) drainIsForgotten() {
	a.nodes[0].command("drain")
	a.fire("LeftDrained")
	a.do("drain", "--undo")
	a.resolve("LeftDrained")
}

// detachedSinkIsOvertaken has Kafka delete a record that the log has, and a detached sink lacks.
func (a *alerted) detachedSinkIsOvertaken() {
	a.do("sinks", "detach", "drop")
	a.must(a.kafka.client.ProduceSync(a.t.Context(), &kgo.Record{Topic: a.odd, Value: []byte("missed")}).FirstErr())
	await.That(a.t, "the log to have the record", func() bool { return a.had("forebay_backfill_left_offsets > 0") })
	a.kafka.deleteBelow(a.kafka.ends(a.odd))
	a.fire("BackfillStalled", "BackfillNearRetention")
	a.do("sinks", "resume", "drop", "--accept-missing")
	a.fire("GapRecorded")
	a.resolve("BackfillStalled", "BackfillNearRetention", "GapRecorded")
}

// nodesDie kills one node after the other. Meanwhile Kafka deletes unread records, and a disk
// flips bits.
func (a *alerted) nodesDie() {
	a.nodes[2].kill9()
	a.fire("NodeDown", "PeerUnreachable")
	a.nodes[1].kill9()
	a.fire("LaneWithoutLeader")
	a.nodes[0].kill9()
	a.must(a.kafka.client.ProduceSync(a.t.Context(), &kgo.Record{Topic: a.odd, Value: []byte("unread")}).FirstErr())
	a.kafka.deleteBelow(a.kafka.ends(a.odd))
	for lane := range uint32(nodes) {
		if segments := a.nodes[1].segments(lane); len(segments) > 1 {
			flip(a.t, segments[len(segments)-2], 1<<10)
		}
	}
	a.fire("GatewayDown")
	for _, n := range a.nodes {
		n.start()
	}
	a.fire("LogDamaged")
	a.do("gaps", "skip", a.odd, "0")
	a.fire("GapRecorded")
	a.resolve("GatewayDown", "NodeDown", "PeerUnreachable", "LaneWithoutLeader", "GapRecorded", "LogDamaged")
}

// postsAreRefused adds an HTTP receiver. It comes last, because a node with one stays ready while
// a topic is missing.
func (a *alerted) postsAreRefused() {
	var listen string
	for _, n := range a.nodes {
		n.kill9()
	}
	for i, port := range realkafka.FreePorts(a.t, len(a.nodes)) {
		listen = fmt.Sprintf("127.0.0.1:%d", port)
		a.nodes[i].settings.sinks += fmt.Sprintf("[receivers.web.http]\nlisten = %q\n", listen)
		a.nodes[i].configure()
		a.nodes[i].start()
	}
	await.That(a.t, "posts to be counted", func() bool {
		for _, topic := range []string{"web", "unknown"} {
			post, err := http.NewRequestWithContext(a.t.Context(), http.MethodPost, "http://"+listen+"/topics/"+topic, strings.NewReader("x"))
			a.must(err)
			if answer, err := http.DefaultClient.Do(post); err == nil {
				a.must(answer.Body.Close())
			}
		}
		return a.had(`ALERTS{alertname="ForebayPostsRefused",code="404",alertstate="firing"}`) &&
			a.had(`rate(forebay_posts_total{code="200"}[20s])`) && a.had("rate(forebay_posted_records_total[20s])")
	})
	a.fire("PostsRefused")
	a.resolve("PostsRefused")
	a.lint(a.nodes[len(a.nodes)-1])
}
