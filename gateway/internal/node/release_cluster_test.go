package node

import (
	"archive/zip"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/replicate"
	"forebay/replicate/state"
)

// clusterData holds the data of three stopped nodes of a release. Its told.txt has what each
// node reported before the stop. Never change an archive. A release that changes a format adds
// an archive named after that release:
//
//	FOREBAY_MAKE_DATA=1 go test -run TestTheDataOfACluster ./gateway/internal/node
const clusterData = "testdata/cluster-%s.zip"

// A cluster continues with the data of each release. Every replica of every lane reports the
// same as before, and each sink gets its undelivered batches. The test runs without Kafka, which
// would only add records.
func TestTheDataOfAClusterOfTheLastRelease(t *testing.T) {
	t.Parallel()
	if os.Getenv("FOREBAY_MAKE_DATA") != "" {
		makeClusterData(t)
	}
	eachRelease(t, clusterData, clusterContinues)
}

func clusterContinues(t *testing.T, path string) {
	archive, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	text, err := fs.ReadFile(archive, "told.txt")
	if err != nil {
		t.Fatal(err)
	}
	c := newReleaseTrio(t, nil)
	for i, p := range c.places {
		held, err := fs.Sub(archive, nodeName(i))
		if err == nil {
			err = os.CopyFS(p.path("data"), held)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	c.start()
	want := string(text)
	for i := range c.nodes {
		await.That(t, nodeName(i)+" to tell what was told", func() bool { return c.told(i) == want }, func() string { return cmp.Diff(want, c.told(i)) })
	}
	await.That(t, "the sink to be resumed", func() bool { return c.nodes[0].PauseSink(t.Context(), "later", false) == nil })
	var waited []string
	for _, line := range regexp.MustCompile(`(?m)^  record \S+ (.*)$`).FindAllStringSubmatch(want, -1) {
		waited = append(waited, line[1])
	}
	slices.Sort(waited)
	await.That(t, "what waited for a sink", func() bool { return slices.Equal(c.had("later"), waited) }, func() string { return cmp.Diff(waited, c.had("later")) })
}

func nodeName(i int) string { return fmt.Sprintf("n%d", i+1) }

// newReleaseTrio gives each node three sinks with directories of their own. "files" takes every
// record. "strict" parks values without a dash. The test pauses "later".
func newReleaseTrio(t *testing.T, b *broker) *trio {
	t.Helper()
	c := newTrio(t, b, "clicks")
	for _, p := range c.places {
		const weak = `delivery = "at-least-once"`
		p.snapshotBytes, p.wal = 4000, `compression = "none"`
		p.sinks = p.fileSink("files", weak) + p.fileSink("later", weak) +
			p.fileSink("strict", weak+"\nrefused = \"park\"") + "[sinks.strict.mapping]\nvalue = 'split(value, \"-\")[1]'\n"
	}
	return c
}

// had returns the values that a sink got from any node, sorted. It drops repeats, which are
// allowed.
func (c *trio) had(sink string) (all []string) {
	for _, p := range c.places {
		all = append(all, p.values(sink)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// told returns a node's description of all lanes, including those that it does not lead.
func (c *trio) told(node int) string {
	var text strings.Builder
	for k, local := range c.nodes[node].localLanes() {
		if lane, _ := local.View(); lane != nil {
			fmt.Fprintln(&text, "lane", k)
			tell(c.t.Context(), &text, lane)
		}
	}
	return text.String()
}

// tell writes everything about a lane that must stay the same, including each record of each
// batch.
func tell(ctx context.Context, text io.Writer, lane *replicate.Lane) {
	identity, _ := lane.Identity()
	fmt.Fprintln(text, "log", identity.LogID)
	for _, p := range lane.Positions() {
		fmt.Fprintf(text, "partition %s/%d of topic %x: next %d\n", p.Topic, p.Partition, p.TopicID, p.Next)
	}
	for _, s := range lane.Sinks() {
		fmt.Fprintf(text, "sink %s: next %d, paused %t, parked %d\n", s.Name, s.Cursor, s.Paused, s.Parked)
	}
	for _, g := range lane.Gaps() {
		fmt.Fprintf(text, "gap in %s/%d: %d to %d, %s, at %d\n", g.Topic, g.Partition, g.First, g.Last, g.Reason.String(), g.At)
	}
	for _, p := range lane.Parked() {
		_, r, err := lane.ReadParked(ctx, p.ID)
		if err != nil {
			fmt.Fprintln(text, err)
			continue
		}
		fmt.Fprintf(text, "parked %d of %s in batch %s: %s/%d@%d %s\n", p.ID, p.Sink, p.Batch, r.Topic, r.Partition, r.Offset, r.Value)
	}
	for _, b := range lane.Batches(0, 1000) {
		fmt.Fprintf(text, "batch %s: cut at %d, %d records, %d bytes\n", b.ID, b.CutAt, b.Records, b.Bytes)
		for _, d := range lane.Dones(b.ID.Seq) {
			fmt.Fprintf(text, "  done by %s at %d\n", d.Sink, d.DoneAt)
		}
		err := lane.ReadBatch(ctx, b.ID.Seq, nil, func(r *record.Record) error {
			fmt.Fprintf(text, "  record %s/%d@%d %s\n", r.Topic, r.Partition, r.Offset, r.Value)
			return nil
		})
		if err != nil {
			fmt.Fprintln(text, err)
		}
	}
}

// makeClusterData makes clusterData. Each lane gets blocks, cuts, done entries, a snapshot with
// entries after it, a parked record, and undelivered batches. One lane also gets a gap.
func makeClusterData(t *testing.T) {
	t.Helper()
	b := newBroker(t, trioPartitions, "clicks")
	c := newReleaseTrio(t, b)
	c.start()
	c.awaitReady()
	if err := c.nodes[0].PauseSink(t.Context(), "later", true); err != nil {
		t.Fatal(err)
	}
	produced := 0
	produce := func(n int) {
		c.produce(produced, n)
		produced += n
		await.That(t, "the files", func() bool { return len(c.had("files")) >= produced*trioPartitions }, func() string { return fmt.Sprintf("%+v", len(c.had("files"))) })
	}
	snapshots := func() bool {
		for _, n := range c.nodes {
			for _, local := range n.localLanes() {
				if l, _ := local.View(); l == nil || l.Status().Snapshot == 0 {
					return false
				}
			}
		}
		return true
	}
	for !snapshots() {
		produce(20)
	}
	c.stopTogether()
	c.produce(produced, 10)
	b.expire("clicks", 0, int64(produced+5))
	c.start()
	c.awaitReady()
	await.That(t, "the gap", func() bool { return len(c.nodes[0].gaps()) == 1 })
	if _, err := c.nodes[0].SkipGap(t.Context(), "clicks", 0, false); err != nil {
		t.Fatal(err)
	}
	for p := range int32(trioPartitions) {
		b.produce("clicks", p, fmt.Sprint("no value of ", p))
	}
	all := (produced+10+1)*trioPartitions - 5
	await.That(t, "everything to be delivered, and known to all", func() bool {
		for i, n := range c.nodes {
			for _, local := range n.localLanes() {
				l, _ := local.View()
				for _, s := range l.Sinks() {
					if (s.Behind > 0 && !s.Paused) || (s.Name == "strict" && s.Parked == 0) {
						return false
					}
				}
			}
			if c.told(i) != c.told(0) {
				return false
			}
		}
		return len(c.had("files")) == all
	}, func() string { return c.told(0) })
	told := c.told(0)
	c.stopTogether()
	c.keep(told)
}

func (c *trio) stopTogether() {
	c.t.Helper()
	for _, n := range c.nodes {
		n.cancel()
	}
	for _, n := range c.nodes {
		n.stop()
	}
}

// keep writes clusterData, without the reserve, which a start recreates.
func (c *trio) keep(told string) {
	c.t.Helper()
	dir := c.t.TempDir()
	err := os.WriteFile(filepath.Join(dir, "told.txt"), []byte(told), 0o600)
	for i, p := range c.places {
		if err == nil {
			err = os.Remove(p.path("data/reserve"))
		}
		if err == nil {
			err = os.CopyFS(filepath.Join(dir, nodeName(i)), os.DirFS(p.path("data")))
		}
	}
	if err != nil {
		c.t.Fatal(err)
	}
	archived(c.t, fmt.Sprintf(clusterData, state.Newest), dir)
}
