package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/replicate"
)

// While a node is away, all others report the same state for all lanes. They refuse changes that
// cost a lane its majority.
func TestWhatOperatorsSeeAndMayDoWhileANodeIsAway(t *testing.T) {
	t.Parallel()
	b := newBroker(t, trioPartitions, "clicks")
	b.produce("clicks", 0, numbers(0, 5)...)
	begun := kadm.Offsets{}
	begun.Add(kadm.Offset{Topic: "clicks", At: 1})
	if err := b.admin.CommitAllOffsets(t.Context(), "forebay", begun); err != nil {
		t.Fatal(err)
	}
	b.expire("clicks", 0, 3)
	c := newTrio(t, b, "clicks")
	c.start()
	c.awaitReady()
	for i, n := range c.nodes {
		await.That(t, "the gap that waits to be known everywhere", func() bool {
			gaps, err := n.Gaps()
			return err == nil && len(gaps) == 1 && gaps[0].Pending && gaps[0].First == 1 && gaps[0].Last == 2
		}, func() string { return fmt.Sprintf("%+v", i) })
	}

	c.nodes[1].stop()
	n1, n3 := c.nodes[0].inCluster(), c.nodes[2].inCluster()
	refused := func(what, words string, do func() error) {
		t.Helper()
		var err error
		await.That(t, what+" to be refused", func() bool {
			err = do()
			return errors.Is(err, api.ErrConflict) && strings.Contains(err.Error(), words)
		}, func() string { return fmt.Sprintf("%+v", err) })
	}
	for _, to := range []string{"n3", "n4"} {
		refused(to+" in the place of n3", "restore or replace n2 first", func() error {
			_, err := n1.ReplaceMember(t.Context(), "n3", to, freeAddress(t))
			return err
		})
	}
	refused("a lead for a node that is away", "n2 cannot lead lane 0 because it is not responding", func() error {
		_, err := n1.TransferLead(t.Context(), 0, "n2")
		return err
	})
	if _, err := n3.StepDown(t.Context(), "n9"); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("a node that nobody knows is told to step down: %v", err)
	}

	// A removal may have been recorded while all nodes were up. The leaders must check it again.
	await.That(t, "the removal to be recorded", func() bool {
		const withoutN3 = `{"lane":0,"args":{"n3":{"address":""}}}`
		for leader, caller := range map[string]*running{"n1": c.nodes[2], "n3": c.nodes[0]} {
			answer, err := caller.hub().Call(t.Context(), leader, "lane.changeRoster", []byte(withoutN3))
			if err == nil && !strings.Contains(string(answer), `"error"`) {
				return true
			}
		}
		return false
	})
	for _, n := range []clusterNode{n1, n3} {
		for _, words := range []string{"n3 cannot leave lane 0", "n3 cannot leave lane 1", "n3 cannot leave lane 2"} {
			await.That(t, words, func() bool {
				return n.says(t.Context(), words) && n.says(t.Context(), "restore or replace n2 first")
			})
		}
	}

	// A copy that cannot be repaired stays closed until the others can do without it, and its node
	// stays in the other lanes.
	c.nodes[2].localLanes()[1].closeForRepair(&replicate.StableError{Path: "stable.db", What: "it is empty"})
	for _, n := range []clusterNode{n1, n3} {
		await.That(t, "lane 1 to stand still", func() bool {
			return n.says(t.Context(), "lane 1 has no leader") && n.says(t.Context(), "n3: lane 1 is not open: the lane cannot be repaired")
		}, n.account)
		for _, words := range []string{"n3 cannot leave lane 0", "n3 cannot leave lane 2"} {
			await.That(t, words, func() bool { return n.says(t.Context(), words) }, n.account)
		}
		await.That(t, "the gaps to be told in part", func() bool {
			gaps, err := n.Gaps()
			return len(gaps) == 1 && errors.Is(err, api.ErrNotLeader) && strings.Contains(err.Error(), "lane 1") && !strings.Contains(err.Error(), "lane 0")
		}, func() string { _, err := n.Gaps(); return fmt.Sprint(err) })
	}
	await.That(t, "the lane to be shown as closed", func() bool {
		lanes := n3.Overview(t.Context()).Lanes
		return len(lanes) == 3 && lanes[1].Role == api.RoleClosed && strings.Contains(lanes[1].Closed, "it is empty") && lanes[1].Problem != "" && lanes[2].Closed == ""
	}, func() string { return fmt.Sprintf("%+v", n3.Overview(t.Context())) })
}

// says reports whether the cluster's status lists a problem with these words.
func (n clusterNode) says(ctx context.Context, words string) bool {
	c, err := n.Cluster(ctx)
	said := c.Problems
	for _, m := range c.Members {
		said = append(said, m.Node+": "+m.Problem)
	}
	return err == nil && slices.ContainsFunc(said, func(s string) bool { return strings.Contains(s, words) })
}

// account returns the state that a failed wait prints.
func (n clusterNode) account() string {
	c, err := n.Cluster(context.Background())
	return fmt.Sprintf("%+v %v", c, err)
}
