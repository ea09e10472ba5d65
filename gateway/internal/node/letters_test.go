package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
)

// noOnes is a mapping's expression that gives the value, and refuses those that end in 1.
const noOnes = `string(value) endsWith "1" ? string(int(value)) : string(value)`

// pickyRows is rowsSink with that mapping.
func (p *place) pickyRows(more string) string {
	return strings.Replace(p.rowsSink("rows.db", more), "string(value)", noOnes, 1)
}

func (r *running) awaitSent(sink string, n int64) {
	r.t.Helper()
	await.That(r.t, "the letters to be sent", func() bool { return r.sink(sink).Sent == n }, func() string { return fmt.Sprintf("%+v", r.lane0()) })
	r.awaitCaughtUp()
}

// TestDeadLettersArriveOnce follows dead letters through a pause, a restart, a restored
// destination and a renaming of their sink. No further record follows the refused ones.
func TestDeadLettersArriveOnce(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.pickyRows(`refused = "sink:dead"`) + p.fileSink("dead", "")
	r := p.up()
	p.take(r, b, 0, 5)
	r.awaitSent("rows", 1)
	p.wantValues("dead", []string{"value-1"})
	files, _ := filepath.Glob(p.path("dead/batch-*"))
	text, _ := os.ReadFile(files[0])
	for _, want := range []string{`"offset":1,`, record.HeaderErrorSink, `"rows"`, record.HeaderErrorBatch, `"0-000`, record.HeaderErrorReason, `int(\"value-1\")`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the letter lacks %s: %s", want, text)
		}
	}
	if err := r.PauseSink(t.Context(), "dead", true); err != nil {
		t.Fatal(err)
	}
	r.awaitSink("dead", "paused")
	b.produce("clicks", 0, numbers(5, 17)...)
	await.That(t, "the sink to go on without its target", func() bool { return r.sink("rows").Sent == 3 })
	r.stop()
	p.copied("dead", "backup")

	r = p.up()
	if err := r.PauseSink(t.Context(), "dead", false); err != nil {
		t.Fatal(err)
	}
	r.awaitSent("rows", 3)
	r.stop()
	want := []string{"value-1", "value-11", "value-21"}
	p.wantValues("dead", want)

	p.move("dead", "newer")
	p.move("backup", "dead")
	r = p.up()
	await.That(t, "the restored directory to get its letters", func() bool { return len(p.values("dead")) == 3 })
	r.awaitCaughtUp()
	if err := r.PauseSink(t.Context(), "dead", true); err != nil {
		t.Fatal(err)
	}
	r.awaitSink("dead", "paused")
	b.produce("clicks", 0, numbers(22, 10)...)
	await.That(t, "one more letter", func() bool { return r.sink("rows").Sent == 4 })
	r.stop()

	p.sinks = strings.NewReplacer("sink:dead", "sink:errors", "sinks.dead", "sinks.errors").Replace(p.sinks)
	r = p.up()
	if err := r.PauseSink(t.Context(), "errors", false); err != nil {
		t.Fatal(err)
	}
	r.awaitSent("rows", 4)
	r.stop()
	p.wantValues("dead", append(want, "value-31"))
	if diff := cmp.Diff(slices.DeleteFunc(numbers(0, 32), func(v string) bool { return strings.HasSuffix(v, "1") }), p.rows("rows.db")); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
}

// LaneWithALetter returns the lane's directory of a stopped node. The package that reads it
// imports this one, so its test is external.
func LaneWithALetter(t *testing.T) string {
	t.Helper()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.pickyRows(`refused = "sink:dead"`) + p.fileSink("dead", "")
	r := p.up()
	p.take(r, b, 0, 2)
	r.awaitSent("rows", 1)
	r.stop()
	return p.path("data/lanes/0")
}

// Redriven records are refused once more, outlive their batches, and arrive under a new mapping.
// No other sink sees them again (HARD-CASES 51).
func TestParkedRecordsAreRedriven(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks += p.pickyRows(`refused = "park"`)
	r := p.up()
	p.take(r, b, 0, 22)
	for want, request := range map[error]api.Redrive{
		api.ErrInvalid: {}, api.ErrNotFound: {IDs: []uint64{1, 9}},
	} {
		if _, err := r.RedriveParked(t.Context(), request); !errors.Is(err, want) {
			t.Errorf("%+v gave %v", request, err)
		}
	}
	if done, err := r.RedriveParked(t.Context(), api.Redrive{IDs: []uint64{1}}); err != nil || done.Redriven != 1 {
		t.Fatalf("%+v, %v", done, err)
	}
	r.awaitCaughtUp()
	if parked := r.parked(); len(parked) != 3 || parked[2].ID != 4 || parked[2].Offset != 1 {
		t.Fatalf("parked: %+v", parked)
	}
	r.stop()
	p.release()

	p.sinks = strings.Replace(p.sinks, noOnes, "string(value)", 1)
	r = p.up()
	if err := r.PauseSink(t.Context(), "rows", true); err != nil {
		t.Fatal(err)
	}
	if done, err := r.RedriveParked(t.Context(), api.Redrive{All: true, Sink: "rows"}); err != nil || done != (api.Redriven{Redriven: 3}) {
		t.Fatalf("%+v, %v", done, err)
	}
	r.stop()
	r = p.up()
	if err := r.PauseSink(t.Context(), "rows", false); err != nil {
		t.Fatal(err)
	}
	r.awaitCaughtUp()
	if s, last := r.sink("rows"), r.batches()[0]; s.Redriven != 4 || len(r.parked()) != 0 || len(last.Letters) != 1 || last.Letters[0].Redriven != 3 {
		t.Errorf("%+v, %+v", s, last)
	}
	r.stop()
	if rows := p.rows("rows.db"); len(rows) != 22 || !slices.Equal(rows[19:], []string{"value-11", "value-21", "value-1"}) {
		t.Errorf("rows: %v", rows)
	}
	p.wantValues("files", numbers(0, 22))
}

func TestASinkDoesNotLoseItsTopicsByBecomingATarget(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.run(b, 0, 1)
	p.sinks += p.pickyRows(`refused = "sink:files"`)
	_ = p.mustFail("sink files: the sink has received all topics so far", "List the sink's topics")

	p.sinks = p.fileSink("files", `topics = ["clicks"]`) + p.pickyRows(`refused = "sink:files"`)
	r := p.up()
	p.take(r, b, 1, 2)
	r.awaitSent("rows", 1)
	r.stop()
	if got := slices.Sorted(slices.Values(p.values("files"))); !slices.Equal(got, []string{"value-0", "value-1", "value-1", "value-2"}) {
		t.Errorf("the records and the letter: %v", got)
	}
}

func TestTargetsThatTheConfigurationRefuses(t *testing.T) {
	for policies, want := range map[[3]string]string{
		{"sink:d", "park", "park"}:     `sinks.a.refused: cannot send refused records to unknown sink "d"; the configured sinks are a, b, c`,
		{"sink:", "park", "park"}:      `unknown sink ""`,
		{"sink:a", "park", "park"}:     "sinks.a.refused: a sink cannot send refused records to itself",
		{"sink:b", "sink:c", "sink:b"}: "sinks.b.refused: refused records would be forwarded in an endless loop (b to c to b)",
		{"sink:b", "sink:c", "drop"}:   "",
	} {
		text := strings.Replace(beforeSinks, "cluster.", "# cluster.", 1)
		for i, name := range []string{"a", "b", "c"} {
			text += fmt.Sprintf("[sinks.%s]\nrefused = %q\nfile.dir = %q\n", name, policies[i], name)
		}
		if _, err := Parse("forebay.toml", []byte(text)); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%v gives %v, want %q", policies, err, want)
		}
	}
}

// TestLettersInACluster: the leaders change while letters are sent and redriven. The target parks
// them at first. Any node takes the request for any lane.
func TestLettersInACluster(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	dead := newPlace(t, nil)
	picky := "mapping.value = '" + noOnes + "'\n"
	for _, p := range c.places {
		p.sinks = "[sinks.files]\nrefused = \"sink:dead\"\n" + picky + p.sinks + dead.fileSink("dead", picky+`refused = "park"`) + "shared = true\n"
	}
	c.start()
	c.awaitReady()
	for _, n := range c.nodes {
		await.That(t, "all nodes to know that all run 0.3", func() bool { return n.lanes.ClusterVersion() >= 3 })
	}
	c.produce(0, 20)
	for i := range c.nodes {
		c.nodes[i].stop()
		c.produce(20+10*i, 10)
		if i == 0 {
			await.That(t, "the first letters to be parked", func() bool { list, _ := c.nodes[1].Parked(); return len(list) > 0 })
		}
		c.places[i].sinks = strings.Replace(c.places[i].sinks, picky+`refused = "park"`, `refused = "park"`, 1)
		c.start(i)
		c.awaitReady()
	}
	redrive := func() {
		for lane := range uint32(3) {
			// A lane may have no leader.
			_, _ = c.nodes[0].RedriveParked(t.Context(), api.Redrive{Lane: lane, All: true})
		}
	}
	redrive()
	c.nodes[2].stop()
	await.That(t, "all records and letters", func() bool {
		redrive()
		return len(dead.values("dead")) >= 5*trioPartitions && len(c.delivered()) >= 45*trioPartitions
	}, func() string { return fmt.Sprintf("%+v", dead.values("dead")) })
	c.nodes[0].stop()
	c.nodes[1].stop()
	var want []string
	for p := range trioPartitions {
		want = append(want, numbers(p*trioMost, 50)...)
	}
	slices.Sort(want)
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(append(dead.values("dead"), c.delivered()...)))); diff != "" {
		t.Errorf("records and letters (-want +got):\n%s", diff)
	}
}
