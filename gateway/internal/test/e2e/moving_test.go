package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"forebay/internal/test/await"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const movingPartitions = 3

// move is one run through a page of docs/moving. Each value of its topic is "PARTITION-OFFSET".
type move struct {
	t *testing.T
	b *broker
	// page has the test's own topic, group, broker and directories.
	page, dir, topic, group string
	sent                    []string
	// written holds the values in the old consumer's output.
	written []string
}

// This test follows each page of docs/moving: the old consumer stops as the page says, and Forebay
// starts with the page's configuration. Together they write each record once. With FOREBAY_SOAK
// the real programs run, where there is one. Otherwise the test makes up what they leave behind.
func TestMovingOver(t *testing.T) {
	cluster := sharedKafka(t)
	for _, c := range []struct {
		name, page string
		// madeUp and live leave the same state. live may be nil. then does what the page says
		// next.
		madeUp, live, then func(*move)
	}{
		{"connect", "connect", (*move).commitAndLeave, (*move).runConnect, nil},
		{"flume", "flume", (*move).commitAndLeave, (*move).runFlume, nil},
		{"vector", "vector", (*move).commitAndLeave, nil, nil},
		{"spark-receiver", "spark", (*move).commitAndLeave, (*move).runSparkReceiver, nil},
		{"spark-zookeeper", "spark", (*move).leaveZooKeeperAnswers, nil, func(m *move) { m.shell("zkCli.sh"); m.importOffsets() }},
		{"spark-direct", "spark", (*move).leaveDirectStream, nil, (*move).importOffsets},
		{"spark-structured", "spark", (*move).leaveCheckpoint, nil, func(m *move) { m.shell("checkpoint/commits"); m.importOffsets() }},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !soak() {
				t.Parallel()
			}
			m := newMove(t, newBroker(t, cluster), c.page)
			m.send(60)
			if soak() && c.live != nil {
				c.live(m)
			} else {
				c.madeUp(m)
			}
			m.send(30)
			if c.then != nil {
				c.then(m)
			}
			m.takeOver()
		})
	}
}

func newMove(t *testing.T, b *broker, page string) *move {
	m := &move{t: t, b: b, dir: t.TempDir(), topic: b.topic("t", movingPartitions), group: b.prefix}
	text := documented(t, "docs/moving/"+page+".md")
	group := regexp.MustCompile(`(?m)^group += "(.*)"$`).FindStringSubmatch(text)[1]
	m.page = strings.NewReplacer(group, m.group, "localhost:9092", b.cluster.Brokers()[0],
		"/var/lib/forebay", m.dir+"/data", "/srv/clicks", m.dir+"/forebay", "clicks", m.topic).Replace(text)
	return m
}

// block returns the page's code block that contains the given words.
func (m *move) block(language, words string) string {
	m.t.Helper()
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(m.page, -1) {
		if strings.Contains(match[1], words) {
			return match[1]
		}
	}
	m.t.Fatalf("the page has no block of %s with %q", language, words)
	return ""
}

func (m *move) file(name, text string) {
	m.t.Helper()
	must(m.t, os.MkdirAll(filepath.Dir(filepath.Join(m.dir, name)), 0o700))
	must(m.t, os.WriteFile(filepath.Join(m.dir, name), []byte(text), 0o700))
}

// shell runs the page's commands that contain the given words.
func (m *move) shell(words string) {
	m.t.Helper()
	cmd := exec.CommandContext(m.t.Context(), "bash", "-e", "-o", "pipefail", "-c", m.block("sh", words))
	cmd.Dir, cmd.Env = m.dir, append(os.Environ(), "PATH="+m.dir+":"+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("the page's commands: %v\n%s", err, out)
	}
}

// importOffsets runs Kafka's tool with the page's arguments.
func (m *move) importOffsets() {
	m.t.Helper()
	line := strings.Replace(m.block("sh", "--from-file"), "offsets.csv", m.dir+"/offsets.csv", 1)
	out, err := m.b.cluster.Tool(m.t.Context(), "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand", strings.Fields(line)[1:]...)
	must(m.t, err)
	m.t.Log(out)
}

func (m *move) send(n int) {
	m.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(m.b.cluster.Internal()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(m.t, err)
	defer client.Close()
	var records []*kgo.Record
	for range n {
		partition, offset := len(m.sent)%movingPartitions, len(m.sent)/movingPartitions
		m.sent = append(m.sent, fmt.Sprint(partition, "-", offset))
		records = append(records, &kgo.Record{Topic: m.topic, Partition: int32(partition), Value: []byte(m.sent[len(m.sent)-1])})
	}
	must(m.t, client.ProduceSync(m.t.Context(), records...).FirstErr())
}

// writeSome makes up the old consumer's output. It returns the next offset of each partition.
func (m *move) writeSome() []int {
	next := []int{7, 20, 13}
	for partition, end := range next {
		for offset := range end {
			m.written = append(m.written, fmt.Sprint(partition, "-", offset))
		}
	}
	return next
}

// commitAndLeave leaves a group that Java's or librdkafka's assignor has used.
func (m *move) commitAndLeave() { m.leaveGroup(m.writeSome()) }

func (m *move) leaveGroup(next []int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(m.b.cluster.Internal()...), kgo.ConsumerGroup(m.group),
		kgo.ConsumeTopics(m.topic), kgo.Balancers(kgo.RangeBalancer()), kgo.DisableAutoCommit())
	must(m.t, err)
	defer client.Close()
	for left := len(next); left > 0; {
		fetches := client.PollFetches(m.t.Context())
		must(m.t, fetches.Err())
		for r := range fetches.RecordsAll() {
			if int(r.Offset) == next[r.Partition]-1 {
				must(m.t, client.CommitRecords(m.t.Context(), r))
				left--
			}
		}
	}
}

// leaveZooKeeperAnswers stands in for ZooKeeper's shell, with the lines that it prints.
func (m *move) leaveZooKeeperAnswers() {
	script := "#!/bin/sh\nprintf 'Connecting to %s\\n\\nWATCHER::\\n\\nWatchedEvent state:SyncConnected type:None path:null zxid: -1\\n' $2\ncase $4 in\n"
	for partition, next := range m.writeSome() {
		script += fmt.Sprintf("/consumers/%s/offsets/%s/%d) echo %d;;\n", m.group, m.topic, partition, next-1)
	}
	m.file("zkCli.sh", script+"esac\n")
}

// leaveDirectStream leaves a group that lags by a batch, and the job's own file.
func (m *move) leaveDirectStream() {
	m.leaveGroup([]int{3, 3, 3})
	csv := ""
	for partition, next := range m.writeSome() {
		csv += fmt.Sprintf("%s,%d,%d\n", m.topic, partition, next)
	}
	m.file("offsets.csv", csv)
}

// leaveCheckpoint writes the files of batches 9 and 10, which sort wrongly as text.
func (m *move) leaveCheckpoint() {
	for batch, next := range map[string][]int{"9": {1, 2, 3}, "10": m.writeSome()} {
		m.file("checkpoint/commits/"+batch, "v1\n{\"nextBatchWatermarkMs\":0}")
		m.file("checkpoint/offsets/"+batch, fmt.Sprintf(`v1
{"batchWatermarkMs":0,"batchTimestampMs":1700000000000,"conf":{"spark.sql.shuffle.partitions":"200"}}
{%q:{"2":%d,"1":%d,"0":%d}}`, m.topic, next[2], next[1], next[0]))
	}
}

// takeOver checks the group, runs the page's configuration, and compares the outputs with Kafka.
func (m *move) takeOver() {
	t := m.t
	var group kadm.DescribedGroups
	await.That(t, "the group to be empty", func() bool {
		group, _ = m.b.admin.DescribeGroups(t.Context(), m.group)
		return group[m.group].State == "Empty"
	}, func() string { return fmt.Sprintf("%+v", group) })
	t.Logf("the old consumer wrote %d of %d records, and left %v", len(m.written), len(m.sent), m.b.committed(m.group))
	if len(m.written) == 0 {
		t.Fatal("the old consumer wrote nothing")
	}
	g := newNode(t, settings{})
	ours := fmt.Sprintf("[wal]\nminFree = \"64MiB\"\n[node]\nhttp = %q\n", g.http)
	must(t, os.WriteFile(g.path("forebay.toml"), []byte(strings.Replace(m.block("toml", "dataDir"), "[node]\n", ours, 1)), 0o600))
	g.up()
	m.send(movingPartitions)
	last := m.sent[len(m.sent)-movingPartitions:]
	await.That(t, "the last record of each partition", func() bool {
		got := linesIn(t, m.dir, "forebay")
		return !slices.ContainsFunc(last, func(value string) bool { return !slices.Contains(got, value) })
	}, g.show)
	g.stop()
	sameText(t, slices.Sorted(slices.Values(m.sent)), slices.Sorted(slices.Values(append(m.written, linesIn(t, m.dir, "forebay")...))))
}
