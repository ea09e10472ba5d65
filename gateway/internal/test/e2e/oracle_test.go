package e2e_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
)

// oracle checks one gateway whose default sink gets all records of some topics.
type oracle struct {
	t        *testing.T
	g        *gateway
	b        *broker
	expected *kafkaView
	output   *sinkDir
	// pruned says that the retention is too short for old batches to stay listed.
	pruned bool
}

func newOracle(g *gateway, b *broker, topics ...string) *oracle {
	return &oracle{t: g.t, g: g, b: b, expected: b.view(topics...), output: newSinkDir(g.files())}
}

// delivered waits until the running gateway has delivered all of Kafka's records, and checks
// everything.
func (o *oracle) delivered(within time.Duration) {
	o.t.Helper()
	o.expected.update()
	o.complete(within)
	o.caughtUp(within)
	o.numbered()
	o.verify()
}

// complete waits until the files hold as many records as Kafka.
func (o *oracle) complete(within time.Duration) {
	o.t.Helper()
	want := o.expected.got.count()
	await.Within(o.t, fmt.Sprintf("%d records in the files", want), within, func() bool {
		o.g.alive()
		o.output.scan(o.t)
		return o.output.got.count() >= want
	}, func() string { return fmt.Sprintf("%d are there", o.output.got.count()) },
		func() string { return lines(differences(o.sorted(), o.output.got)) }, o.g.show)
}

// verify compares the files with Kafka, and with their earlier contents. If there are several
// nodes and none runs, it also compares their logs.
func (o *oracle) verify() {
	o.t.Helper()
	o.output.scan(o.t)
	same(o.t, "the files against Kafka", o.sorted(), o.output.got)
	o.output.unchanged(o.t)
	if len(o.g.others) > 0 && o.g.run == nil {
		logsAgree(o.t, o.g.all()...)
	}
}

func (o *oracle) sorted() ledger {
	o.expected.got.sort()
	return o.expected.got
}

// caughtUp waits until the log's offsets and the group's offsets reach the ends of the partitions,
// including transaction markers.
func (o *oracle) caughtUp(within time.Duration) {
	o.t.Helper()
	ends := o.b.ends(o.expected.topics...)
	var behind []string
	await.Within(o.t, "log and group to reach the ends", within, func() bool {
		behind = behind[:0]
		committed, next := o.offsets()
		for p, end := range ends {
			if next[p] != end || (committed[p] != end && end > 0) {
				behind = append(behind, fmt.Sprintf("%v: next %d, committed %d, end %d", p, next[p], committed[p], end))
			}
		}
		return len(behind) == 0
	}, func() string { return lines(behind) }, o.g.show)
}

// offsets returns the group's committed offsets and the log's next offsets. It fails the test if
// the group is ahead of the log.
func (o *oracle) offsets() (committed, next map[partitionID]int64) {
	o.t.Helper()
	// Read first, because the log can only grow meanwhile.
	committed = o.b.committed(o.g.settings.group)
	next = map[partitionID]int64{}
	for _, p := range o.g.partitions() {
		next[partitionID{p.Topic, p.Partition}] = p.Next
	}
	for p, at := range committed {
		if n, ok := next[p]; ok && n >= 0 && at > n {
			o.t.Errorf("%v: offset %d is committed to Kafka, the log holds only what is below %d", p, at, n)
		}
	}
	return committed, next
}

// numbered compares the files with the batches that the API lists. Each batch with records has a
// file with as many lines, and no number is missing.
func (o *oracle) numbered() {
	o.t.Helper()
	for _, lane := range o.g.status().Lanes {
		o.numberedLane(lane.Lane)
	}
}

func (o *oracle) numberedLane(lane uint32) {
	o.t.Helper()
	seq, last := uint64(0), o.output.last[lane]
	var cut time.Time
	for i, b := range o.batches(lane) {
		seq++
		if b.Seq != seq && (!o.pruned || i > 0) {
			o.t.Errorf("batch %d of lane %d is missing: after %d comes %d", seq, lane, seq-1, b.Seq)
		}
		if !b.CutAt.After(cut) {
			o.t.Errorf("batch %s was cut at %s, the one before at %s", b.ID, b.CutAt, cut)
		}
		seq, cut = b.Seq, b.CutAt
		file := o.output.files[record.BatchID{Lane: lane, Seq: seq}]
		switch {
		case file == nil && b.Records > 0 && seq <= last:
			o.t.Errorf("batch %s has %d records and no file", b.ID, b.Records)
		case file != nil && file.records != b.Records:
			o.t.Errorf("batch %s has %d records, its file %d", b.ID, b.Records, file.records)
		}
	}
	if seq < last && (!o.pruned || seq > 0) {
		o.t.Errorf("the API knows of batches of lane %d up to %d, files go up to %d", lane, seq, last)
	}
}

// batches returns the batches of a lane that the API lists, oldest first.
func (o *oracle) batches(lane uint32) []api.Batch {
	o.t.Helper()
	var out []api.Batch
	for before := uint64(0); ; {
		page, err := o.g.client.Batches(o.t.Context(), lane, before, 1000)
		if err != nil {
			o.t.Fatal(err)
		}
		out = append(out, page.Batches...)
		if page.Next == nil {
			break
		}
		before = *page.Next
	}
	slices.Reverse(out)
	return out
}

// acknowledged checks the oracle itself: it must have read exactly the records that Kafka
// acknowledged to the producers. Nobody else may write to their topics.
func (o *oracle) acknowledged(producers ...*producer) {
	o.t.Helper()
	for _, p := range producers {
		p.acked.sort()
		same(o.t, "what was read of Kafka against what was acknowledged", p.acked, o.sorted().part(p.topic))
	}
}

func lines(items []string) string {
	text := ""
	for _, item := range items {
		text += item + "\n"
	}
	return text
}
