package adopt

import (
	"slices"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/receiver"
)

// findReuse lists the topics of which a destination may have older records at the new log's
// offsets. A rewind must not delete rows by those offsets.
func (p *planner) findReuse() {
	if !slices.ContainsFunc(p.destinations, func(d *destination) bool { return !d.absent }) {
		return
	}
	for _, st := range p.present.lanes {
		p.Reused.Merge(positions.ReuseIn(st, p.Offsets))
		for _, at := range st.Positions() {
			prefix, _ := record.SplitTopic(at.Topic)
			cluster, _ := st.Value(receiver.ValueKey(prefix, receiver.ClusterKey))
			p.compareWithKafka(positions.Partition{Topic: at.Topic, Number: at.Partition}, at.Position, cluster)
		}
	}
	for _, d := range p.destinations {
		for _, stored := range p.stored[d.name].byLane {
			p.Reused.Merge(stored.Reused)
			for partition, at := range stored.Offsets {
				p.compareWithKafka(partition, at, stored.Clusters[record.ReceiverOf(partition.Topic)])
			}
		}
	}
	for _, s := range p.Sinks {
		if s.Basis == ByTime {
			p.noteReadAgain(s.Offsets)
		}
	}
}

// compareWithKafka takes a position of the old gateway, and the cluster that it was read from.
func (p *planner) compareWithKafka(partition positions.Partition, at record.Position, cluster string) {
	in, read := p.read[partition]
	switch {
	case !read:
	case cluster != "" && cluster != p.Clusters[record.ReceiverOf(partition.Topic)]:
		p.Reused.Add(partition.Topic, positions.OtherCluster)
	case !backfill.SameTopic(at.TopicID, in.TopicID):
		p.Reused.Add(partition.Topic, positions.Recreated)
	case at.Next > in.End:
		p.Reused.Add(partition.Topic, positions.WentBack)
	}
}

func (p *planner) noteReadAgain(from positions.Offsets) {
	for partition, at := range from {
		if at.Next < p.read[partition].End {
			p.Reused.Add(partition.Topic, positions.ReadAgain)
		}
	}
}
