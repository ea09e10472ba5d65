package e2e_test

import (
	"bufio"
	"bytes"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

// The data directory is deleted under load, while the sinks are at different cursors. Each
// adoption is killed once, and typed again. A single node does that ten times, and then becomes
// a cluster of three lanes, which loses all its disks too.
func TestAdoptAfterEveryDiskIsLost(t *testing.T) {
	sharedKafka(t)
	random := newRandom(t)
	stores := []store{postgresStore(t), mysqlStore(t), kafkaStore(t), s3Store(t), sqliteStore(t)}
	c := newCluster(t, 137, clusterOptions{settings: func(s *settings) {
		s.batch = `interval = "500ms"`
		for _, st := range stores {
			s.sinks += "\n" + st.sinks
		}
	}})
	g, peers := c.nodes[0], c.nodes[0].settings.cluster
	g.settings.cluster = ""
	g.configure()
	c.loadOf(200, pageView)
	for round := range 10 {
		g.up()
		if round%4 != 3 { // otherwise the disk is lost while the sinks catch up
			g.spreadCursors(random)
		}
		g.killSoon(random)
		c.wipe(0)
		if round == 9 {
			g.settings.cluster = peers
			g.configure()
		}
		g.adoptThroughAKill(random)
	}
	c.up()
	c.awaitBalanced(time.Minute)
	g.spreadCursors(random)
	for i, n := range c.nodes {
		n.kill9()
		c.wipe(i)
	}
	c.nodes[1].adoptThroughAKill(random)
	c.up()
	c.stopLoad()
	c.expected.update()
	c.complete(await.Patience)
	c.caughtUp(await.Patience)
	c.sinksGoOn()
	c.acknowledged(c.p)
	if out, said, code := g.command("audit", "-c", g.path("forebay.toml")); code != 0 {
		t.Errorf("the audit exits with %d:\n%s%s", code, out, said)
	} else {
		t.Log(out)
	}
	c.stop()
	c.verify()
	for _, st := range stores {
		st.holds(t, c.sorted())
	}
}

// spreadCursors pauses some sinks, one after each cut.
func (g *gateway) spreadCursors(random *rand.Rand) {
	g.t.Helper()
	sinks := g.lane().Sinks
	for _, i := range random.Perm(len(sinks))[:4] {
		cut := g.lane().Batches.LastCut
		await.That(g.t, "a cut", func() bool { return g.lane().Batches.LastCut > cut }, g.show)
		must(g.t, g.client.PauseSink(g.t.Context(), sinks[i].Name, true))
	}
}

// adoptThroughAKill kills `operator adopt` at a random step that changes something, and types it
// again.
func (g *gateway) adoptThroughAKill(random *rand.Rand) {
	g.t.Helper()
	args := []string{"operator", "adopt", "-c", g.path("forebay.toml")}
	cmd := exec.CommandContext(g.t.Context(), program(g.t), args...)
	process, steps := subprocess.ForTestPiped(g.t, cmd, &cmd.Stderr)
	said, left, changing := bufio.NewScanner(steps), random.IntN(20), false
	for left >= 0 && said.Scan() {
		if changing = changing || strings.HasPrefix(said.Text(), "fencing"); changing {
			left--
		}
	}
	process.Kill()
	out, err := exec.CommandContext(g.t.Context(), program(g.t), args...).CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("No records will be lost")) {
		g.t.Fatalf("after a kill at %q: %v\n%s", said.Text(), err, out)
	}
	g.t.Logf("killed at %q", said.Text())
}
