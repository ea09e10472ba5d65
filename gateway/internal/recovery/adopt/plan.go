package adopt

import (
	"cmp"
	"fmt"
	"slices"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/hiding"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/receiver"
)

const (
	// planFormat is the version of the saved Plan.
	planFormat = 1
	// jump is how far terms and batch numbers rise above the highest that were found. The old
	// gateway may have used higher ones, but not that many.
	jump = 1_000_000
)

// Plan says where the new log and each sink begin. It is saved before any mark is rewritten.
type Plan struct {
	Format     int    `json:"format"`
	LogID      string `json:"logId"`
	Lanes      uint32 `json:"lanes"`
	Term       uint64 `json:"term"`
	FirstBatch uint64 `json:"firstBatch"`
	// Clusters holds the id of each receiver's Kafka cluster.
	Clusters map[string]string `json:"clusters"`
	// Offsets is where the log begins to read.
	Offsets positions.Offsets `json:"offsets"`
	// Gaps are offsets that a sink lacks and Kafka no longer has.
	Gaps  []record.Range `json:"gaps,omitempty"`
	Sinks []SinkPlan     `json:"sinks"`
	// Reused lists the topics of which a destination may have older records at the log's offsets.
	Reused positions.Reuse `json:"reused,omitempty"`
	// PostedEnd is above all posted offsets of the present log.
	PostedEnd int64 `json:"postedEnd,omitempty"`
	// Earlier is what the present log lists as given up. The new log adds Missing and Repeats.
	Earlier []api.GivenUp `json:"earlier,omitempty"`
	// Aside is the folder in the data directory that takes the present log, or "".
	Aside string `json:"aside,omitempty"`
	// Missing and Repeats need the operator's consent. Notes do not.
	Missing []string `json:"missing,omitempty"`
	Repeats []string `json:"repeats,omitempty"`
	Notes   []string `json:"notes,omitempty"`
	// Advice differs from Notes in that it does not concern lost or duplicated records.
	Advice []string `json:"advice,omitempty"`
}

// Basis says how it is known where a sink goes on.
type Basis string

// A sink whose partitions differ has the basis of one that is not ByPositions.
const (
	ByPositions    Basis = "its positions"
	BySafeOffsets  Basis = "the safe offsets"
	ByTime         Basis = "--from"
	NewDestination Basis = "a new destination"
)

// SinkPlan is one sink of a Plan.
type SinkPlan struct {
	Name        string `json:"name"`
	Destination string `json:"destination"`
	Generation  uint64 `json:"generation,omitempty"`
	Basis       Basis  `json:"basis"`
	// Offsets has the first offset that the sink gets of each of its partitions.
	Offsets positions.Offsets `json:"offsets"`
	// Behind counts the offsets from there to Kafka's ends.
	Behind int64 `json:"behind"`
	// MarkedLanes counts the old and new lanes whose marks are rewritten.
	MarkedLanes uint32 `json:"markedLanes"`
	// Deletions are the accepted deletions that the new log keeps.
	Deletions []api.Deletion `json:"deletions,omitempty"`
	// Rules are the rules that hide fields under which the destination may have received its rows.
	Rules []hiding.Rules `json:"rules,omitempty"`
}

// ofLane returns a copy of the offsets of one of the new lanes.
func (p *Plan) ofLane(all positions.Offsets, lane uint32) positions.Offsets {
	own := positions.Offsets{}
	for partition, at := range all {
		if backfill.LaneOf(partition, p.Lanes) == lane {
			own[partition] = at
		}
	}
	return own
}

// planner builds a Plan.
type planner struct {
	*findings
	*Plan
	stored map[string]*storedLanes // by sink
	// read has the partitions that the receivers will read.
	read map[positions.Partition]receiver.SurveyedPartition
}

func (f *findings) plan() (*Plan, error) {
	id, err := f.logID()
	if err != nil {
		return nil, err
	}
	// Without any mark, the clock is above the numbers that a destination may still hold.
	unknown := uint64(f.now.Unix())
	p := &planner{findings: f, stored: map[string]*storedLanes{}, Plan: &Plan{
		Format: planFormat, LogID: id, Lanes: lanesOf(f.file),
		Term: cmp.Or(f.term, unknown) + jump, FirstBatch: cmp.Or(f.batch, unknown) + jump,
		Clusters: map[string]string{}, Offsets: positions.Offsets{}, Reused: positions.Reuse{},
	}}
	for _, st := range f.present.lanes {
		p.Term, p.FirstBatch = max(p.Term, st.Term()+jump), max(p.FirstBatch, st.LastSeq()+1+jump)
		p.PostedEnd = max(p.PostedEnd, st.PostedEnd())
	}
	if f.present.exists {
		p.Aside = "before-adoption-" + f.now.UTC().Format("20060102T150405.000Z")
	}
	for _, d := range f.destinations {
		if p.stored[d.name], err = parseMarks(d); err != nil {
			return nil, fmt.Errorf("sink %s: %w", d.name, err)
		}
	}
	p.choosePartitions()
	for _, d := range f.destinations {
		if err := p.addSink(d); err != nil {
			return nil, fmt.Errorf("sink %s: %w", d.name, err)
		}
		p.reportRewind(d)
		p.reportUndeliveredPosts(d)
	}
	if err := p.checkFrom(); err != nil {
		return nil, err
	}
	p.beginLog()
	p.findReuse()
	p.Earlier = f.present.givenUp(f.now)
	p.reportRefused()
	p.reportPosts()
	p.keepRules()
	if err := p.keepDeletions(); err != nil {
		return nil, err
	}
	return p.Plan, nil
}

// choosePartitions leaves out the topics that a pattern matches and the sinks write, unless the
// old gateway has read them.
func (p *planner) choosePartitions() {
	p.read = map[positions.Partition]receiver.SurveyedPartition{}
	for _, from := range p.file.KafkaSources() {
		survey, written := p.kafka[from.Name], p.file.SinkTopics(from.Kafka)
		p.Clusters[from.Name] = survey.Cluster
		for _, in := range survey.Partitions {
			if in.Committed >= 0 || slices.Contains(from.Kafka.Topics, in.Topic) || !slices.Contains(written, in.Topic) {
				p.read[positions.Partition{Topic: record.LogTopic(from.Prefix(), in.Topic), Number: in.Partition}] = in
			}
		}
	}
}

// beginLog starts each partition at the lowest offset of any sink. A partition that is not read
// at present keeps its position too, for the day when it is.
func (p *planner) beginLog() {
	ids := map[string]record.TopicID{}
	for partition, in := range p.read {
		ids[partition.Topic] = in.TopicID
	}
	for _, s := range p.Sinks {
		for partition, at := range s.Offsets {
			if id, known := ids[partition.Topic]; known && id != at.TopicID {
				delete(s.Offsets, partition) // it is of another incarnation
				continue
			}
			ids[partition.Topic] = at.TopicID
			if was, known := p.Offsets[partition]; !known || at.Next < was.Next {
				p.Offsets[partition] = at
			}
		}
	}
	for partition, in := range p.read {
		if _, wanted := p.Offsets[partition]; !wanted {
			p.Offsets[partition] = record.Position{TopicID: in.TopicID, Next: min(max(in.Committed, in.Oldest), in.End)}
		}
	}
	for _, partition := range p.Offsets.Partitions() {
		if at, oldest := p.Offsets[partition], p.read[partition].Oldest; at.Next < oldest {
			p.Gaps = append(p.Gaps, record.Range{Topic: partition.Topic, Partition: partition.Number, First: at.Next, Last: oldest - 1})
		}
	}
}
