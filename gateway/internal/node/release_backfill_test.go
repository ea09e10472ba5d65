package node

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"forebay/internal/api"
)

// backfillData holds a stopped node of 0.5 and its destinations, in the middle of a backfill:
//
//   - "files" has read the log, which begins after backfillHistory records.
//   - "rows" and "late" have part of the history, and are blocked in a chunk that is already fixed.
//     Their progress is in a snapshot.
//   - "dead" is detached and paused by entries after that snapshot, and lacks the last record.
//
// makeBackfillData wrote it in the sources of 0.5. Never change this archive.
const backfillData = "testdata/backfill-0.5.zip"

// backfillHistory is the number of records that only Kafka has.
const backfillHistory = 60

func TestABackfillOfAnEarlierReleaseFinishes(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(backfillData); err != nil && os.Getenv("FOREBAY_MAKE_DATA") != "" {
		makeBackfillData(t)
	}
	archive, err := zip.OpenReader(backfillData)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	p, b := newBackfillPlace(t, "string(value)")
	if err := os.CopyFS(p.dir, archive); err != nil {
		t.Fatal(err)
	}
	for sink, has := range map[string]int{"rows": len(p.rows("rows.db")), "late": len(p.values("late"))} {
		if has == 0 || has >= backfillHistory {
			t.Fatalf("sink %s has %d records, so it is not in the middle of its backfill", sink, has)
		}
	}
	logged := p.values("files")
	for _, value := range logged {
		b.produce("clicks", 0, value) // one at a time, so that the timestamps match the log's fingerprints
	}
	end := backfillHistory + len(logged)

	r := p.up()
	r.resumeRewound("dead", "")
	for _, sink := range []string{"rows", "late", "dead"} {
		r.awaitJoined(sink, int64(end))
	}
	p.take(r, b, end, 5)
	r.stop()
	all := numbers(0, end+5)
	p.wantRowsInOrder(all)
	p.wantValues("late", all)
	p.wantValues("files", all[backfillHistory:])
	p.wantValues("dead", all[backfillHistory:])
}

// newBackfillPlace returns the configuration of backfillData, and a broker with the history. The
// sinks that backfill store the result of the expression value.
func newBackfillPlace(t *testing.T, value string) (*place, *broker) {
	t.Helper()
	b := newBrokerWithFixedTopicID(t, "clicks")
	b.produce("clicks", 0, numbers(0, backfillHistory)...)
	p := newPlace(t, b, "clicks")
	p.kafka = `startFrom = "latest"`
	p.snapshotBytes = 4000
	p.retention = 250 * 365 * 24 * time.Hour
	const inSmallChunks = backfillsAll + "maxRate = 100\n"
	p.sinks += p.fileSink("dead", "") +
		p.fileSink("late", inSmallChunks+fmt.Sprintf("mapping.value = '%s'", value)) +
		strings.Replace(p.rowsSink("rows.db", inSmallChunks), "string(value)", value, 1)
	return p, b
}

// newBrokerWithFixedTopicID gives the topic the same id in every run, so that a stored log does not
// take it for a recreated topic. kfake has no option for the id, but loads it from its directory.
func newBrokerWithFixedTopicID(t *testing.T, topic string) *broker {
	t.Helper()
	fixed := [16]byte{15: 1}
	dir := t.TempDir()
	first, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, topic), kfake.DataDir(dir))
	if err != nil {
		t.Fatal(err)
	}
	random := first.TopicInfo(topic).TopicID
	first.Close()

	path := filepath.Join(dir, "topics.json")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	encode := func(id [16]byte) []byte { return base64.StdEncoding.AppendEncode(nil, id[:]) }
	if err := os.WriteFile(path, bytes.ReplaceAll(text, encode(random), encode(fixed)), 0o600); err != nil {
		t.Fatal(err)
	}
	b := startBroker(t, kfake.DataDir(dir))
	if info := b.k.TopicInfo(topic); info == nil || info.TopicID != fixed {
		t.Fatalf("kfake has not loaded the id from %s: the topic is %+v", path, info)
	}
	return b
}

func makeBackfillData(t *testing.T) {
	t.Helper()
	p, b := newBackfillPlace(t, "offset == 25 ? string(int(string(value))) : string(value)")
	r := p.up()
	r.awaitNext("clicks", 0, backfillHistory)
	r.awaitSink("rows", "blocked")
	r.awaitSink("late", "blocked")
	logged := 0
	produce := func(receivers ...string) {
		b.produce("clicks", 0, numbers(backfillHistory+logged, 1)...)
		logged++
		for _, sink := range receivers {
			r.awaitDelivered(sink, int64(logged))
		}
	}
	lane, _ := r.view()
	for applied := lane.AppliedIndex(); lane.Status().Snapshot <= applied; {
		produce("files", "dead")
	}
	snapshot := lane.Status().Snapshot
	r.detaches("dead", api.DetachOrder{}, "")
	produce("files")
	if lane.Status().Snapshot != snapshot {
		t.Fatal("a further snapshot covers the detachment")
	}
	r.stop()
	if err := os.Remove(p.path("data/reserve")); err != nil {
		t.Fatal(err)
	}
	archived(t, backfillData, p.dir)
}
