package cli

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/receiver"
)

// twoLanes is a cluster of one node. Each of its two lanes reads one partition.
type twoLanes struct {
	*harness
	cluster string
}

func newTwoLanes(t *testing.T) *twoLanes {
	t.Helper()
	d, peer := newHarness(t), freeAddress(t)
	return &twoLanes{d, fmt.Sprintf("[cluster]\ninsecure = true\nlanes = 2\npeers = { n1 = %q }\n", peer)}
}

func (d *twoLanes) runWith(sinks string) (stop func()) {
	d.t.Helper()
	d.configure(d.cluster + sinks)
	d.withNode("id = \"n1\"\n")
	return d.start()
}

// produceIn writes a record to the partition of a lane.
func (d *twoLanes) produceIn(lane uint32, value string) {
	d.t.Helper()
	for p := range int32(2) {
		if receiver.Lane("clicks", p, 2) == lane {
			d.produce(p, value)
		}
	}
}

// awaitSink waits until a sink of a lane meets the condition.
func (d *twoLanes) awaitSink(lane uint32, name string, ok func(api.Sink) bool) {
	d.t.Helper()
	d.await(fmt.Sprintf("sink %s in lane %d", name, lane), func() bool {
		status, err := d.client.Status(d.t.Context())
		if err != nil || len(status.Lanes) < 2 {
			return false
		}
		for _, s := range status.Lanes[lane].Sinks {
			if s.Name == name {
				return ok(s)
			}
		}
		return false
	})
}

func (d *twoLanes) awaitCursor(lane uint32, name string, seq uint64) {
	d.t.Helper()
	cursor := record.BatchID{Lane: lane, Seq: seq}.String()
	d.awaitSink(lane, name, func(s api.Sink) bool { return s.Cursor == cursor })
}

// TestRemediesForASinkAheadInLaneOne: the command moves the cursor of that lane. Both messages
// that name --sink-has are typed.
func TestRemediesForASinkAheadInLaneOne(t *testing.T) {
	t.Parallel()
	d := newTwoLanes(t)
	at := " --addr " + d.address
	stop := d.runWith(d.pagesSink())
	d.types("forebay sinks pause pages" + at)
	d.awaitSink(1, "pages", func(s api.Sink) bool { return s.State == "paused" })
	for i, value := range []string{"one", "two"} {
		d.produceIn(1, value)
		d.awaitSink(1, "pages", func(s api.Sink) bool { return int(s.Behind) == i+1 })
	}
	stop()
	older := copyData(t, d.path("data"))
	stop = d.start()
	d.types("forebay sinks resume pages" + at)
	d.awaitCursor(1, "pages", 3)
	fence := d.term(1)
	stop()
	if err := errors.Join(os.RemoveAll(d.path("data")), os.Rename(older, d.path("data"))); err != nil {
		t.Fatal(err)
	}
	stop = d.startAtTerm(1, fence, d.start)
	d.types("forebay sinks resume pages" + at) // the copy has it paused
	repair := d.statusNames("forebay wal repair")
	stop()
	wants(t, exitOK, "echo forebay | "+repair)

	stop = d.start()
	d.produceIn(1, "three")
	d.awaitCursor(1, "pages", 4)
	d.pages(`INSERT INTO pages (page) VALUES ('four')`, `DELETE FROM forebay_ledger`,
		`UPDATE forebay_lanes SET had = 4, next = 5, pruned_below = 5 WHERE lane = 1`)
	d.produceIn(1, "four")
	repair = d.statusNames("forebay wal repair")
	stop()
	wants(t, exitOK, "echo forebay | "+repair)
	stop = d.start()
	d.produceIn(1, "five")
	d.awaitCursor(1, "pages", 6)
	stop()
	if rows := d.pages(); rows != "one two three four five" {
		t.Errorf("the table has %q", rows)
	}
}

// TestRemediesForRemovingASinkFromTwoLanes: status names the cursor of each lane. The sink is
// paused, and its cursors differ.
func TestRemediesForRemovingASinkFromTwoLanes(t *testing.T) {
	t.Parallel()
	d := newTwoLanes(t)
	sink := func(name string) string {
		return fmt.Sprintf("[sinks.%s.file]\ndir = %q\n", name, d.path(name))
	}
	at := " --addr " + d.address
	stop := d.runWith(sink("files") + sink("old"))
	d.produceIn(1, "one")
	d.awaitCursor(1, "old", 2)
	d.types("forebay sinks pause old" + at)
	stop()
	d.runWith(sink("files"))
	remove := d.statusNames("forebay sinks remove old")
	said := wants(t, exitFailure, "forebay sinks remove old --gives-up-from 0-1"+at)
	const cursors = "--gives-up-from 0-1,1-2"
	if !strings.Contains(said, cursors) || !strings.Contains(remove, cursors) {
		t.Errorf("they do not name both cursors:\n%s\n%s", remove, said)
	}
	d.types(remove)
	if listed := d.types("forebay sinks list" + at); strings.Contains(listed, "old") {
		t.Errorf("a removed sink is listed:\n%s", listed)
	}
}

// TestRemediesForALostIdentityAndADamagedLane: node.json cannot be made until the damaged lane is
// repaired. The repair of another lane names the damaged one.
func TestRemediesForALostIdentityAndADamagedLane(t *testing.T) {
	t.Parallel()
	for damaged := range uint32(2) {
		t.Run(fmt.Sprint("lane ", damaged), func(t *testing.T) {
			t.Parallel()
			d := newTwoLanes(t)
			stop := d.runWith("[sinks.out.stdout]\n")
			for i, value := range []string{"one", "two", "three", "four"} {
				d.produceIn(damaged, value)
				d.awaitCursor(damaged, "out", uint64(i)+2)
			}
			stop()
			segments, err := filepath.Glob(d.path(fmt.Sprintf("data/lanes/%d/log/*", damaged)))
			if err != nil || len(segments) == 0 {
				t.Fatal(segments, err)
			}
			err = errors.Join(flipped(segments[0]), os.Remove(d.path("data/node.json")), os.Remove(d.path("data/owner")))
			if err != nil {
				t.Fatal(err)
			}
			said := wants(t, exitFailure, fmt.Sprintf("forebay wal repair -c %s --lane %d", d.path("forebay.toml"), 1-damaged))
			listed := wants(t, exitFailure, only(t, said, "forebay wal verify"))
			told := wants(t, exitFailure, lineWith(t, listed, "forebay wal repair"))
			wants(t, exitOK, "echo forebay | "+only(t, told, "forebay wal repair"))
			d.start()
		})
	}
}

// TestRemediesForDamageThatADeliveryFinds: the node ends, and names the lane of the damage.
func TestRemediesForDamageThatADeliveryFinds(t *testing.T) {
	t.Parallel()
	d := newTwoLanes(t)
	stop := d.runWith(d.textSink())
	d.types("forebay sinks pause files --addr " + d.address)
	d.awaitSink(1, "files", func(s api.Sink) bool { return s.State == "paused" })
	var value strings.Builder
	for value.Len() < 64<<10 { // the record fills the middle of the segment
		value.WriteString(rand.Text())
	}
	d.produceIn(1, value.String())
	d.awaitSink(1, "files", func(s api.Sink) bool { return s.Behind == 1 })
	stop()
	gateway := d.logged()
	d.awaitReady()
	segments, err := filepath.Glob(d.path("data/lanes/1/log/*"))
	if err != nil || len(segments) == 0 {
		t.Fatal(segments, err)
	}
	segment, err := os.OpenFile(segments[0], os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = segment.WriteAt([]byte("rotten"), 16<<10)
	if err := errors.Join(err, segment.Close()); err != nil {
		t.Fatal(err)
	}
	d.command("sinks resume files") // the node may end before it answers
	d.await("the node to end", func() bool { return d.logLine("forebay is exiting") != "" })
	if err := gateway.Wait(); err == nil {
		t.Error("the node ended without an error")
	}
	wants(t, exitFailure, only(t, d.logLine("forebay is exiting"), "forebay wal verify"))
}

// A refused repair suggests another command. That command keeps the flags that the operator gave.
func TestARefusedRepairKeepsItsFlags(t *testing.T) {
	t.Parallel()
	data, config := lastDisk(t, `"lanes":[0],"cluster":1`)
	if err := flipped(segmentsOf(t, data)[0]); err != nil {
		t.Fatal(err)
	}
	told := wants(t, exitFailure, "forebay wal repair --others-lost --sink-has fast=0-1 -c "+config)
	repair := only(t, told, "forebay wal repair")
	wants(t, exitOK, "echo forebay | "+repair)
	if !strings.Contains(repair, "--sink-has fast=0-1") {
		t.Error(repair)
	}
}
