package node

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kfake"

	"forebay/gateway/internal/cluster/reload"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// reloadablePlace is a place whose configuration is just what its file says.
func reloadablePlace(t *testing.T, b *broker, topics ...string) *place {
	t.Helper()
	p := newPlace(t, b, topics...)
	p.stopTimeout = 30 * time.Second
	return p
}

// save writes the place's file. edits are pairs of an old text and a new one.
func (p *place) save(edits ...string) {
	p.t.Helper()
	path, text := p.path("forebay.toml"), strings.NewReplacer(edits...).Replace(p.text())
	if err := errors.Join(os.WriteFile(path+".new", []byte(text), 0o600), os.Rename(path+".new", path)); err != nil {
		p.t.Fatal(err)
	}
}

// tryReload asks again while the cluster holds an election.
func (r *running) tryReload() (result api.Reloaded, err error) {
	r.t.Helper()
	await.That(r.t, "a leader to decide on the reload", func() bool {
		result, err = r.Reload(r.t.Context(), "ada", false)
		return !errors.Is(err, api.ErrNotLeader) && !errors.Is(err, record.ErrLeadLost)
	}, func() string { return fmt.Sprintf("%+v", err) })
	return result, err
}

// reload runs a reload that must succeed. It returns when all changes are in force on this node.
func (r *running) reload() api.Reloaded {
	r.t.Helper()
	result, err := r.tryReload()
	if err != nil {
		r.t.Fatal(err)
	}
	await.That(r.t, "the reload to be in force", func() bool { return len((&setup{n: r.Node}).Await(r.t.Context())) == 0 })
	return result
}

// refusesReload checks that a reload is refused with these words, and changes nothing.
func (r *running) refusesReload(words ...string) {
	r.t.Helper()
	before := r.currentSetup()
	_, err := r.tryReload()
	if !errors.Is(err, api.ErrConflict) {
		r.t.Fatalf("the reload gave %v, want a refusal", err)
	}
	for _, w := range append(words, "nothing was changed") {
		if !strings.Contains(err.Error(), w) {
			r.t.Errorf("the refusal does not say %q: %v", w, err)
		}
	}
	if r.currentSetup() != before {
		r.t.Error("a refused reload has changed the configuration")
	}
}

func changedKeys(changes []api.KeyChange) (keys []string) {
	for _, c := range changes {
		keys = append(keys, c.Key)
	}
	return keys
}

const blockInterval = `blockInterval = "2ms"`

// A reload touches neither the receiver nor the sinks that it does not name.
func TestAReloadAddsChangesRenamesAndTakesOutSinks(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	var opened atomic.Int32
	p.with(&fakeSink{name: "steady", open: func(context.Context, sinks.Identity) error { opened.Add(1); return nil }})
	base := p.sinks + "[sinks.steady.stdout]\n"
	p.sinks = base
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("steady", 10)
	_, before := r.view()
	openings := opened.Load()

	p.sinks = base + p.fileSink("more", "")
	p.save()
	want := []api.KeyChange{{Key: "sinks.more", New: "a file sink"}}
	if diff := cmp.Diff(want, r.reload().Changes); diff != "" {
		t.Error(diff)
	}
	r.awaitDelivered("more", 10)

	p.sinks = base + p.fileSink("more", `mapping.value = '"mapped"'`)
	p.save()
	r.reload()
	b.produce("clicks", 0, numbers(10, 2)...)
	r.awaitDelivered("more", 12)

	p.sinks = base + strings.ReplaceAll(p.fileSink("more", ""), "sinks.more", "sinks.renamed")
	p.save()
	r.reload()
	b.produce("clicks", 0, numbers(12, 2)...)
	r.awaitDelivered("renamed", 2)
	r.awaitDelivered("files", 14)
	r.awaitCaughtUp()

	p.sinks = base
	p.save()
	r.reload()
	b.produce("clicks", 0, numbers(14, 2)...)
	r.awaitDelivered("files", 16)
	out := r.awaitSink("renamed", "notConfigured")
	at, _ := record.ParseBatchID(out.Cursor)
	if err := r.RemoveSink(t.Context(), "renamed", at, false); err != nil || out.Behind == 0 {
		t.Errorf("the sink that was taken out held %d batches, and its removal gave %v", out.Behind, err)
	}
	if _, now := r.view(); now != before || opened.Load() != openings {
		t.Errorf("the receiver was replaced: %t; the unchanged sink was opened %d more times", now != before, opened.Load()-openings)
	}
	if r.reload().Recorded {
		t.Error("a reload without a change was recorded")
	}
	r.stop()
	p.wantValues("files", numbers(0, 16))
	p.wantValues("more", slices.Concat(numbers(0, 10), []string{"mapped", "mapped"}, numbers(12, 2)))
}

func TestARefusedReloadChangesNothing(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	p.with(&fakeSink{name: "ahead", open: func(context.Context, sinks.Identity) error { return sinks.Permanent(sinks.ErrAhead) }})
	r := p.up()
	b.produce("clicks", 0, numbers(0, 5)...)
	r.awaitDelivered("files", 5)
	if err := errors.Join(os.Mkdir(p.path("taken"), 0o700), os.WriteFile(p.path("taken/.forebay.json"), []byte(foreign), 0o600)); err != nil {
		t.Fatal(err)
	}
	files := p.sinks
	for _, c := range []struct{ old, new, words string }{
		{"[wal]", "memory = \"1GiB\"\n[wal]", "node.memory cannot be changed while the node is running: buffers"},
		{"[wal]", "[wal]\nmaxByte = 1", `forebay.toml:6`},
		{"[sinks.files]", "[sinks.files]\nmapping.when = 'nonsense('", "sinks.files.mapping"},
		{p.path("files"), p.path("elsewhere"), "which is not the same destination"},
		{"[sinks.files]", "[sinks.files]\ntopics = [\"clacks\"]", `"clacks"`},
		{files, files + p.fileSink("taken", ""), `it is owned by gateway "other"`},
		{files, files + "[sinks.ahead.stdout]\n", sinks.ErrAhead.Error()},
	} {
		p.save(c.old, c.new, blockInterval, blockInterval+"\nmaxRate = 1")
		r.refusesReload(c.words)
	}
	if _, err := os.Stat(p.path("elsewhere")); !errors.Is(err, os.ErrNotExist) {
		t.Error("a refused destination was touched")
	}
	if events, err := r.ConfigHistory(t.Context()); err != nil || len(events) > 0 || len(r.lane0().Sinks) != 1 {
		t.Errorf("history %v, %v; sinks %v", events, err, r.lane0().Sinks)
	}
	b.produce("clicks", 0, numbers(5, 5)...)
	r.awaitDelivered("files", 10)
}

// The test sees each limit hold the records back, and then let them through again.
func TestAReloadChangesTheLimits(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	p.interval = 24 * time.Hour
	p.machine.free = func(string) (int64, error) { return 1 << 30, nil }
	r := p.up()
	_, before := r.view()
	b.produce("clicks", 0, numbers(0, 5)...)
	r.awaitNext("clicks", 0, 5)
	p.interval = 100 * time.Millisecond
	p.save()
	r.reload()
	r.awaitDelivered("files", 5)

	p.save(`minFree = "1MiB"`, `minFree = "1500MiB"`)
	r.reload()
	await.That(t, "wal.minFree to hold the intake", func() bool { return strings.Contains(r.lane0().Intake.HeldBy, "minFree") })
	p.save(blockInterval, blockInterval+"\nmaxRate = 1")
	r.reload()
	b.produce("clicks", 0, numbers(5, 500)...)
	await.That(t, "maxRate to hold the intake", func() bool { return strings.Contains(r.lane0().Intake.HeldBy, "maxRate") }, func() string { return fmt.Sprintf("%+v", r.lane0()) })
	p.save()
	r.reload()
	r.awaitDelivered("files", 505)
	p.save(`retention = "1h"`, `retention = "1ms"`)
	r.reload()
	await.That(t, "wal.retention to release the batches", func() bool { return len(r.batches()) == 0 })
	if _, now := r.view(); now != before {
		t.Error("a limit has replaced the receiver")
	}
}

func TestAReloadMakesRoomForParkedRecords(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	p.sinks = "[parked]\nmaxBytes = 0\n" + p.fileSink("files", "refused = \"park\"\nmapping.when = 'int(value) > 0'")
	r := p.up()
	b.produce("clicks", 0, "no number")
	r.awaitSink("files", "blocked")
	p.save("maxBytes = 0", `maxBytes = "1MiB"`)
	r.reload()
	if err := r.PauseSink(t.Context(), "files", false); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the record to be parked", func() bool { return len(r.parked()) == 1 })
}

func TestAReloadBringsNewCredentialsForKafka(t *testing.T) {
	t.Parallel()
	k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "clicks"), kfake.EnableSASL(), kfake.Superuser("PLAIN", "new", "hunter3"),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	p := reloadablePlace(t, &broker{k: k}, "clicks")
	p.sinks += "[receiver.kafka.sasl]\nmechanism = \"PLAIN\"\nuser = \"old\"\npassword = \"hunter2\"\n"
	r := p.start()
	await.That(t, "Kafka to refuse the login", func() bool { return r.lane0().Intake.Problem != "" })
	p.save(`"old"`, `"new"`, "hunter2", "hunter3")
	result := r.reload()
	await.That(t, "the receiver to read", func() bool { return len(r.Ready()) == 0 && len(r.lane0().Partitions) == 1 }, func() string { return fmt.Sprintf("%+v", r.Ready()) })
	if said := fmt.Sprint(result, r.logs); strings.Contains(said, "hunter") {
		t.Errorf("a password shows: %s", said)
	}
}

// The sink must have its new route before the receiver brings the first record of the topic.
func TestAReloadAddsATopicForASink(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks", "orders")
	p := reloadablePlace(t, b, "clicks")
	p.sinks = p.fileSink("files", `topics = ["clicks"]`)
	r := p.up()
	b.produce("clicks", 0, numbers(0, 5)...)
	b.produce("orders", 0, numbers(5, 5)...)
	r.awaitDelivered("files", 5)
	p.topics, p.sinks = []string{"clicks", "orders"}, p.fileSink("files", `topics = ["clicks", "orders"]`)
	p.save()
	r.reload()
	r.awaitDelivered("files", 10)
	r.stop()
	p.wantValues("files", numbers(0, 10))
}

// A changed sink finishes its attempt, so that even an at-least-once sink gets nothing twice. A
// stop does not wait for the reload.
func TestAReloadWaitsForTheAttemptAndAStopEndsIt(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	var attempts atomic.Int32
	goOn := make(chan struct{})
	p.with(&fakeSink{name: "slow", deliver: func(ctx context.Context, _ record.Batch) error {
		attempts.Add(1)
		select {
		case <-goOn:
		case <-ctx.Done():
		}
		return ctx.Err()
	}})
	p.sinks += "[sinks.slow]\ntimeout = \"4m\"\n[sinks.slow.stdout]\n"
	r := p.up()
	b.produce("clicks", 0, "first")
	await.That(t, "the attempt", func() bool { return attempts.Load() == 1 })
	p.save(`"4m"`, `"3m"`)
	asking, hangUp := context.WithCancel(t.Context())
	answered := make(chan api.Reloaded)
	go func() {
		result, _ := r.Reload(asking, "ada", false)
		answered <- result
	}()
	await.That(t, "the reload to be taken", r.inForce.Reloaded)
	b.produce("clicks", 0, "second")
	r.awaitDelivered("files", 2)
	hangUp()
	if result := <-answered; len(result.NotInForce) != 1 || !strings.Contains(result.NotInForce[0], "sink slow will apply the change once") {
		t.Errorf("the answer is %+v", result)
	}
	r.cancel()
	await.That(t, "the stop to begin", r.lanes.Stopping)
	close(goOn)
	r.stop()
	r = p.up()
	r.awaitDelivered("slow", 2)
	if got := attempts.Load(); got != 2 {
		t.Errorf("%d attempts for two batches", got)
	}
}

func TestALimitOverridesTheFile(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	r := p.up()
	if _, err := r.LimitRate(t.Context(), "ada", "other", new(int64(1)), 0); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("a limit for a receiver that is not there: %v", err)
	}
	if _, err := r.LimitRate(t.Context(), "ada", "", new(int64(1)), time.Hour); err != nil {
		t.Fatal(err)
	}
	r.stop()
	b.produce("clicks", 0, numbers(0, 500)...)
	r = p.up()
	p.save(blockInterval, blockInterval+"\nmaxRate = 90000")
	r.reload()
	await.That(t, "the limit to hold the intake", func() bool { return strings.Contains(r.lane0().Intake.HeldBy, "maxRate") })
	s := r.Status()
	if l := s.Config.Limits; len(l) != 1 || l[0].MaxRate != 1 || l[0].FileRate != 90000 || l[0].Who != "ada" || s.Lanes[0].Intake.Limit != 1 {
		t.Errorf("after a restart and a reload the limits are %+v, and the intake is %+v", l, s.Lanes[0].Intake)
	}
	if _, err := r.LimitRate(t.Context(), "ada", "", new(int64(2)), 50*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	r.awaitDelivered("files", 500) // the limit has ended by itself
	if s := r.Status(); len(s.Config.Limits) > 0 || s.Lanes[0].Intake.Limit != 90000 {
		t.Errorf("after its end: %+v", s)
	}
}

// This test plays the failures of HARD-CASES 58 one after another.
func TestAClusterAgreesOnAReload(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	for i, p := range c.places {
		p.stopTimeout, p.machine.retryLead = 30*time.Second, 500*time.Millisecond
		p.node = fmt.Sprintf("token = \"secret-of-%d\"\n%s", i, p.node)
		p.save()
	}
	c.start()
	c.awaitReady()
	change := func(interval time.Duration, nodes ...int) {
		for _, i := range nodes {
			c.places[i].interval = interval
			c.places[i].save()
		}
	}
	away := func() []string { return c.nodes[0].Status().Config.Away }

	change(150*time.Millisecond, 0, 1)
	c.nodes[2].refusesReload(`batch.interval is "150ms" on n1 and "100ms" on n3`)
	if c.nodes[0].inForce.Reloaded() || c.nodes[1].inForce.Reloaded() {
		t.Error("some nodes have taken a refused reload")
	}

	// n3 misses a reload, and comes back with its old file.
	c.nodes[2].stop()
	c.places[0].node = strings.Replace(c.places[0].node, "secret-of-0", "secret-new", 1)
	c.places[0].save()
	c.nodes[1].reload()
	await.That(t, "a limit to be set", func() bool {
		_, err := c.nodes[1].LimitRate(t.Context(), "ada", "", new(int64(50_000)), 0)
		return err == nil
	})
	c.start(2)
	await.That(t, "n3 to say why it leads nothing", func() bool {
		said := strings.Join(c.nodes[2].Ready(), "\n")
		return strings.Contains(said, "missed the configuration reload of revision 1") && strings.Contains(said, c.places[2].path("forebay.toml"))
	}, func() string { return fmt.Sprintf("%+v", c.nodes[2].Ready()) })
	c.produce(0, 10)
	c.awaitDelivered(10)
	if slices.ContainsFunc(c.nodes[2].localLanes(), func(local *localLane) bool { _, lead := local.View(); return lead != nil }) {
		t.Error("n3 works with its old file")
	}
	change(150*time.Millisecond, 2)
	await.That(t, "n3 to adopt the reload", func() bool { return len(away()) == 0 })
	c.awaitReady()
	if now := c.nodes[2].current(); time.Duration(now.Batch.Interval) != 150*time.Millisecond || now.Receiver.MaxRate != 50_000 {
		t.Errorf("n3 runs with %+v and the rate %d", now.Batch, now.Receiver.MaxRate)
	}

	// n3 misses another. Then all nodes are restarted with a third file, one by one.
	c.nodes[2].stop()
	change(200*time.Millisecond, 0, 1)
	c.nodes[0].reload()
	change(250*time.Millisecond, 0, 1, 2)
	c.start(2)
	for i := range 2 {
		c.nodes[i].stop()
		c.start(i)
	}
	c.awaitReady()
	c.produce(10, 10)
	c.awaitDelivered(20)
	c.wantOnce(20)

	events, err := c.nodes[2].ConfigHistory(t.Context())
	first := events[len(events)-1]
	if want := []string{"batch.interval", "node.token"}; err != nil || !slices.Equal(changedKeys(first.Changes), want) || first.Who != "ada" || !slices.Equal(first.Away, []string{"n3"}) {
		t.Errorf("the history is %+v, %v", events, err)
	}
	for _, local := range c.nodes[0].localLanes() {
		l, _ := local.View()
		if text, _ := l.Value(reload.Key); text == "" || strings.Contains(text, "secret-") {
			t.Errorf("lane %d holds %q", local.Number, text)
		}
	}
}

// A node of 0.2 would neither adopt a reload nor decline its lanes.
func TestAReloadWaitsForTheUpgradeOfAllNodes(t *testing.T) {
	t.Parallel()
	archive, err := zip.OpenReader(fmt.Sprintf(clusterData, "0.2"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	c := newReleaseTrio(t, nil)
	for i, p := range c.places[:2] {
		held, err := fs.Sub(archive, nodeName(i))
		if err == nil {
			err = os.CopyFS(p.path("data"), held)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	c.start(0, 1)
	await.That(t, "the reload to be refused for the version", func() bool {
		_, err = c.nodes[0].Reload(t.Context(), "ada", false)
		return err != nil && strings.Contains(err.Error(), "requires version 0.3 on every node, but the recorded cluster version is 0.2")
	}, func() string { return fmt.Sprintf("%+v", err) })
}
