package whole

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"forebay/internal/api/apiclient"
)

// TestCommitPause watches the group's offsets in Kafka, while each of three nodes is killed and
// restarted under a steady load. It runs each of [harness.builds].
func TestCommitPause(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures the pauses of a group's commits through kills; run it with `make bench ONLY=CommitPause`")
	}
	h := newHarness(t)
	builds := h.builds(t)
	s := scenario{records: 6, size: 128, partitions: 6, fill: letters}
	topic := h.fill(t, s)
	client, err := kgo.NewClient(kgo.SeedBrokers(h.cluster.Brokers()...), kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	var load sync.WaitGroup
	t.Cleanup(load.Wait)
	load.Go(func() {
		for pace := rate.NewLimiter(1000, 10); pace.Wait(t.Context()) == nil; {
			client.Produce(t.Context(), &kgo.Record{Value: []byte(event)}, nil)
		}
	})
	table := "| version | killed | longest pause of the whole group, s | of one partition, s |\n|---|---|---|---|\n"
	for _, b := range builds {
		table += killEachNode(t, h.job(t, s, topic), b, kadm.NewClient(client))
	}
	publish(t, "commits", table)
}

// killEachNode returns a row for each kill.
func killEachNode(t *testing.T, j job, b build, admin *kadm.Client) (rows string) {
	t.Helper()
	const count = 3
	p, err := forebay{nodes: count, binary: b.path}.plan(j)
	if err != nil {
		t.Fatal(err)
	}
	var nodes []*live
	for i := range count {
		n := &live{plan: &plan{commands: p.commands[i : i+1]}, job: j, client: apiclient.New(j.address(count+i), "")}
		n.Dir = t.TempDir()
		n.begin(t)
		defer func() { n.stop() }()
		nodes = append(nodes, n)
	}
	w := &commitWatch{t: t, admin: admin, job: j, offsets: make([]int64, j.partitions), moved: make([]time.Time, j.partitions)}
	w.awaitBalance(nodes[0])
	for i, n := range nodes {
		w.ofGroup, w.ofPartition = 0, 0
		n.processes[0].Kill()
		other := nodes[(i+1)%count]
		w.awaitCommits(other)
		n.begin(t)
		w.awaitBalance(other)
		rows += fmt.Sprintf("| %s | n%d | %.2f | %.2f |\n", b.name, i+1, w.ofGroup.Seconds(), w.ofPartition.Seconds())
	}
	return rows
}

// commitWatch finds the longest times in which committed offsets did not move.
type commitWatch struct {
	job
	t     *testing.T
	admin *kadm.Client

	offsets []int64
	moved   []time.Time

	ofGroup, ofPartition time.Duration
}

func (w *commitWatch) look(ctx context.Context) {
	committed, err := w.admin.FetchOffsets(ctx, w.Group)
	if err != nil {
		return // the pause goes on
	}
	now := time.Now()
	w.ofGroup = max(w.ofGroup, now.Sub(slices.MaxFunc(w.moved, time.Time.Compare)))
	w.ofPartition = max(w.ofPartition, now.Sub(slices.MinFunc(w.moved, time.Time.Compare)))
	for p, offset := range committed[w.Topic] {
		if offset.At > w.offsets[p] {
			w.offsets[p], w.moved[p] = offset.At, now
		}
	}
}

// awaitCommits waits until every partition has moved twice. The first move may be a late one of a
// former leader.
func (w *commitWatch) awaitCommits(running *live) {
	for range 2 {
		since := time.Now()
		running.until(w.t, "commits of all partitions", func(ctx context.Context) bool {
			w.look(ctx)
			return slices.MinFunc(w.moved, time.Time.Compare).After(since)
		})
	}
}

// awaitBalance waits until each node leads a lane and commits.
func (w *commitWatch) awaitBalance(running *live) {
	var balanced atomic.Bool
	go func() { // a slow status must not look like a pause
		for pace := rate.NewLimiter(5, 1); !balanced.Load() && pace.Wait(w.t.Context()) == nil; {
			balanced.Store(running.balanced(w.t.Context(), 3))
		}
	}()
	running.until(w.t, "a lane for each node", func(ctx context.Context) bool {
		w.look(ctx)
		return balanced.Load()
	})
	w.awaitCommits(running)
}
