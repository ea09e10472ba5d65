package e2e_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/test/await"
	"forebay/internal/test/releaselist"
	"forebay/replicate/state"
	"forebay/wal"
)

// releases lists those that upgrades start from, oldest first.
var releases = releaselist.All()

// lastEntries is the newest version that brought entries which every cluster writes.
const lastEntries state.Version = 0<<16 | 4

func TestClusterOfTheLastRelease(t *testing.T) { upgrade(t, releaselist.Last()) }

func TestClusterOfEarlierReleases(t *testing.T) {
	for _, from := range releases[:len(releases)-1] {
		t.Run(from.Minor.String(), func(t *testing.T) { upgrade(t, from) })
	}
}

// upgrade upgrades three nodes of a release one by one, under load. It also downgrades one on the
// way. Nothing is lost or repeated. Entries that the release cannot read are written only after
// its last node is gone. A node of it that starts later exits and says why. HARD-CASES 59.
func upgrade(t *testing.T, from releaselist.Release) {
	c := newCluster(t, 182, clusterOptions{}) // without Kafka this skips, before a long build
	old := from.Program(t)
	older := func(cmd *exec.Cmd) { cmd.Path = old }
	for _, n := range c.nodes {
		n.prepare = older
	}
	c.form(1000)
	c.awaitVersion(from.Minor)
	c.restartAs(0, nil)
	c.restartAs(1, nil)
	c.restartAs(1, older)
	if from != releases[0] { // 0.2 has no reloads
		c.g.reload() // both releases must find their files equal
	}
	c.restartAs(1, nil)
	c.awaitVersion(from.Minor)
	c.writes(from.Minor)
	c.restartAs(2, nil)
	c.awaitVersion(state.Newest)
	if from.Minor < lastEntries {
		await.That(t, "entries that the release cannot read", func() bool { return c.newest() == lastEntries })

		// This downgrade is too late. The node changes nothing, and continues once it is upgraded.
		stopTogether(t, c.nodes[1])
		c.nodes[1].prepare = older
		c.nodes[1].fails(1, "a newer version of Forebay wrote it: upgrade this node")
		c.nodes[1].prepare = nil
	}
	c.finish()
}

// restartAs stops a node, starts it as prepare says, and waits until it leads its lane again.
func (c *cluster) restartAs(at int, prepare func(*exec.Cmd)) {
	c.t.Helper()
	stopTogether(c.t, c.nodes[at])
	c.nodes[at].prepare = prepare
	c.up()
	c.awaitBalanced(time.Minute)
	account, err := c.g.client.Cluster(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	for _, m := range account.Members {
		c.t.Logf("%s has release %s, and the cluster version %s", m.Node, m.Release, account.Version)
	}
}

// awaitVersion waits until the cluster's version is want.
func (c *cluster) awaitVersion(want state.Version) {
	c.t.Helper()
	got := ""
	await.That(c.t, "the cluster's version", func() bool {
		account, err := c.g.client.Cluster(c.t.Context())
		got = account.Version
		return err == nil && got == want.String()
	}, func() string { return fmt.Sprintf("%q, want %s", got, want) })
}

// writes checks that a version can read everything in the logs.
func (c *cluster) writes(version state.Version) {
	c.t.Helper()
	if newest := c.newest(); newest > version {
		c.t.Errorf("an entry of version %s is in the log, and the cluster is at %s", newest, version)
	}
}

// newest returns the oldest version that can read everything in the nodes' logs.
func (c *cluster) newest() (newest state.Version) {
	c.t.Helper()
	for _, n := range c.nodes {
		lanes, err := filepath.Glob(filepath.Join(n.dataDir(), "lanes", "*"))
		if err != nil || len(lanes) != nodes {
			c.t.Fatalf("lanes %v: %v", lanes, err)
		}
		for _, dir := range lanes {
			log, err := wal.Inspect(dir)
			if err != nil {
				c.t.Fatal(err)
			}
			entries := 0
			for entry, err := range log.Entries(0) {
				if err != nil {
					break // the log may change while it is read
				}
				entries++
				if entry.Type == raft.LogCommand {
					newest = max(newest, state.Since(entry.Data))
				}
			}
			if entries == 0 {
				c.t.Errorf("nothing could be read of %s", dir)
			}
		}
	}
	return newest
}
