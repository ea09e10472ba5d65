package adopt

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/gateway/internal/cluster/membership"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/retry"
	"forebay/receiver"
	"forebay/replicate/peer"
)

// This file refuses an adoption beside a gateway that runs.

// answerTimeout bounds the wait for the nodes. A machine that is gone takes all of it.
const answerTimeout = 5 * time.Second

const stopFirst = "stop all of its nodes first. If only this node has lost its disk, no adoption is needed: start the node, and it will copy the log from the other nodes"

// checkNoNodeAnswers asks node.http, and the peer address of every node that the file or the
// present log names. This node's own counts too, because its old machine may still run.
func (c *Command) checkNoNodeAnswers(ctx context.Context, present presentLog) error {
	own := &c.File.Node
	nodes := map[string]string{} // by address
	for _, st := range present.lanes {
		for node, address := range membership.RecordedAddresses(st) {
			nodes[address] = node
		}
	}
	if c.File.Cluster != nil {
		for node, address := range c.File.Cluster.Peers {
			nodes[address] = node
		}
	}
	if found := c.answering(ctx, nodes); len(found) > 0 {
		return fmt.Errorf("the gateway is still running (%s): %s", strings.Join(found, ", "), stopFirst)
	}
	if apiclient.AskHealth(ctx, own.HTTP, c.File.HTTPCertificate() != nil) == nil {
		return fmt.Errorf("a node is still responding at %s, the address in node.http: stop that node first", own.HTTP)
	}
	return context.Cause(ctx)
}

// answering names those of the nodes, given by address, that answer.
func (c *Command) answering(ctx context.Context, nodes map[string]string) []string {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	var (
		asking sync.WaitGroup
		mu     sync.Mutex
		found  []string
	)
	for address, node := range nodes {
		asking.Go(func() {
			if peer.Answers(ctx, address, c.File.Node.Gateway, c.File.Node.ID) {
				mu.Lock()
				defer mu.Unlock()
				found = append(found, node+" at "+address)
			}
		})
	}
	asking.Wait()
	slices.Sort(found)
	return found
}

// checkNoCommits refuses while a gateway commits. It compares two answers, because the gateway's
// clock may differ from this one.
func (c *Command) checkNoCommits(ctx context.Context, before map[string]receiver.Survey) error {
	mayRun := func(s receiver.Survey) bool { return s.LogID != "" && !s.Stopped }
	if !slices.ContainsFunc(slices.Collect(maps.Values(before)), mayRun) {
		return nil
	}
	c.Step("checking that the old gateway has stopped")
	if err := retry.Sleep(ctx, receiver.CommitSilence); err != nil {
		return err
	}
	now, err := c.surveys(ctx)
	for name, s := range now {
		if !maps.Equal(s.LastCommits, before[name].LastCommits) {
			from, _ := c.File.Source(name)
			return fmt.Errorf("a gateway is still committing offsets in consumer group %q: %s", from.Kafka.Group, stopFirst)
		}
	}
	return err
}
