package backfill

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/receiver"
	"forebay/replicate"
)

// comparison finds what Kafka cannot give a sink of the offsets from `at` on and below `until`.
type comparison struct {
	log     *replicate.Term
	has     Extents
	omitted Omissions
	// at moves past what is found.
	at, until positions.Offsets

	lost []Gap
	// absent says that a whole partition is not there, which may pass.
	absent bool
}

// SameTopic compares two ids. Before Kafka 2.8 a topic has none.
func SameTopic(a, b record.TopicID) bool {
	return a == b || a == record.TopicID{} || b == record.TopicID{}
}

// checkSource fails while the brokers have another cluster or topic than the log.
func checkSource(log *replicate.Term, has Extents) error {
	for _, p := range slices.SortedFunc(maps.Keys(has), positions.Partition.Compare) {
		prefix, _ := record.SplitTopic(p.Topic)
		if cluster, _ := log.Value(receiver.ValueKey(prefix, receiver.ClusterKey)); cluster != "" && cluster != has[p].Cluster {
			return fmt.Errorf("the brokers belong to Kafka cluster %s, but the sink's records came from cluster %s; see `forebay status`", has[p].Cluster, cluster)
		}
		if id, _ := log.TopicID(p.Topic); !SameTopic(id, has[p].TopicID) {
			return fmt.Errorf("topic %s was recreated, and ingestion from the new topic has not started yet", p.Topic)
		}
	}
	return nil
}

func (c *comparison) lose(p positions.Partition, first, last int64, why Reason) {
	r := record.Range{Topic: p.Topic, Partition: p.Number, First: first, Last: last}
	c.lost = append(c.lost, Gap{Range: r, Reason: why, At: time.Now().UnixMilli()})
}

// findReplaced goes back to the first offset that names another record by now.
func (c *comparison) findReplaced(moves []Gap) {
	for _, move := range moves {
		p := move.partition()
		if at, gets := c.at[p]; gets {
			c.lose(p, move.First, move.Last, Replaced)
			c.at[p] = record.Position{TopicID: at.TopicID, Next: min(at.Next, move.First)}
		}
	}
	for _, p := range c.at.Partitions() {
		if id, _ := c.log.TopicID(p.Topic); !SameTopic(id, c.at[p].TopicID) {
			c.lose(p, 0, max(0, c.at[p].Next-1), Replaced)
			c.at[p] = record.Position{TopicID: id}
		}
	}
}

// findMissing passes the offsets that Kafka does not have. The log's own gaps are no further loss.
func (c *comparison) findMissing() {
	for _, p := range c.at.Partitions() {
		at := c.at[p]
		next, why := c.until[p].Next, Expired
		has, there := c.has[p]
		if isPosted(p, at) {
			why = Posted
		} else if there {
			next = min(next, has.Oldest)
		}
		if r, found := c.omitted.FirstRange(p, at.Next, next); found {
			c.lose(p, r.First, next-1, why)
			c.at[p] = record.Position{TopicID: at.TopicID, Next: next}
			c.absent = c.absent || (!there && why == Expired)
		}
	}
}

func (c *comparison) loses(why Reason) bool {
	return slices.ContainsFunc(c.lost, func(g Gap) bool { return g.Reason == why })
}

// maxNamed bounds the ranges that a message names.
const maxNamed = 3

// describe names the losses of one reason, and counts their offsets.
func (c *comparison) describe(why Reason) (ranges string, offsets int64) {
	var names []string
	for _, gap := range c.lost {
		if gap.Reason == why {
			names = append(names, gap.String())
			offsets += gap.Last - gap.First + 1
		}
	}
	if more := len(names) - maxNamed; more > 0 {
		names = append(names[:maxNamed], fmt.Sprintf("and %d more ranges", more))
	}
	return strings.Join(names, ", "), offsets
}

// objections has a clause for each kind of loss that needs an operator. An acceptance holds for
// these very words, so they do not count posts, which keep coming.
func (c *comparison) objections(withoutPosts bool) (all []string) {
	if ranges, n := c.describe(Replaced); n > 0 {
		all = append(all, "a topic was recreated or its offsets moved backward, "+
			"so the sink may be missing earlier records and will receive the records that now have these offsets: "+ranges)
	}
	if ranges, n := c.describe(Expired); n > 0 {
		all = append(all, fmt.Sprintf("Kafka no longer has %d offsets that the sink has not received: %s", n, ranges))
	}
	if c.loses(Posted) && !withoutPosts {
		all = append(all, "the sink would miss records that arrived over HTTP and are not in Kafka")
	}
	return all
}

// giveUp moves a progress past the losses, and lists them.
func (c *comparison) giveUp(p *Progress) {
	for _, gap := range c.lost {
		partition := gap.partition()
		p.Gaps.add(gap)
		p.At[partition] = c.at[partition]
		if p.Chunk != nil && (gap.Reason == Replaced || p.Chunk.Ends[partition].Next <= c.at[partition].Next) {
			delete(p.Chunk.Ends, partition)
		}
	}
	p.WithoutPosts = p.WithoutPosts || c.loses(Posted)
}
