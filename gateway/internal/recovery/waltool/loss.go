package waltool

import (
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/internal/record"
	"forebay/internal/storage/repair"
)

// Loss is the cost of a repair. `wal repair` prints it and writes it to a file.
type Loss struct {
	Dir     string    `json:"dir"`
	Gateway string    `json:"gateway"`
	LogID   string    `json:"logId"`
	At      time.Time `json:"at"`
	Damage  []string  `json:"damage"`
	// The entries from Keeps to KeepsLast stay. Drops lists those that go, and Unreadable the
	// damaged ones among them.
	Keeps      uint64     `json:"keepsFirst"`
	KeepsLast  uint64     `json:"keepsLast"`
	Drops      []EntryRun `json:"drops"`
	Unreadable []EntryRun `json:"unreadable"`
	// EndUnknown says that the log may have had later entries, of which nothing is known.
	EndUnknown bool `json:"endUnknown"`
	// Voters lists the voters of the shorter log, if they differ from the current ones. `operator
	// recover` must then follow.
	Voters []string `json:"voters,omitempty"`
	// NewTerm is the term of a renewed stable.db, or 0 if the file stays.
	NewTerm    uint64         `json:"newTerm,omitempty"`
	Partitions []PartitionRun `json:"partitions"`
	Batches    []LostBatch    `json:"batches"`
	VoidFrom   string         `json:"voidFrom,omitempty"`
	VoidTo     string         `json:"voidTo,omitempty"`
	Sinks      []SinkLoss     `json:"sinks"`
	Snapshots  []string       `json:"snapshots"`
	Parked     int            `json:"parkedForgotten"`
}

// EntryRun is a range of entries, both ends included.
type EntryRun struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
}

// PartitionRun is a range of offsets that the log had, and that are read from Kafka again. Last is
// First-1 if none is known. OrMore says that unreadable entries may have held later offsets.
type PartitionRun struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
	OrMore    bool   `json:"orMore"`
	// Posted says that the records came over HTTP. They are lost, because Kafka never had them.
	Posted bool `json:"posted,omitempty"`
}

// LostBatch is a batch whose entries go. History says that it lies before the entries that stay,
// and that every sink has it.
type LostBatch struct {
	ID      string         `json:"id"`
	CutAt   time.Time      `json:"cutAt"`
	Records int64          `json:"records"`
	Had     []string       `json:"deliveredTo"`
	Lacked  []string       `json:"undeliveredTo"`
	History bool           `json:"historyOnly"`
	Ranges  []record.Range `json:"ranges"`
}

// SinkLoss says how a sink goes on. Again names the batches whose records it gets a second time.
type SinkLoss struct {
	Name  string `json:"name"`
	Next  string `json:"next"`
	Again string `json:"again,omitempty"`
	// MayHaveMore says that the sink may have batches that the log no longer knows.
	MayHaveMore bool `json:"mayHaveMore"`
	// Detached says that the sink goes on from Kafka. Next then numbers a chunk.
	Detached bool `json:"detached,omitempty"`
}

// loss works out the cost of the plan.
func (p *repairPlan) loss(at time.Time) *Loss {
	id, _ := p.known.Identity()
	r := &Loss{
		Dir: p.dir, Gateway: id.Gateway, LogID: id.LogID.String(), At: at.UTC(), Damage: []string{},
		Keeps: p.first, KeepsLast: p.last, EndUnknown: p.endUnknown, Drops: []EntryRun{}, Unreadable: []EntryRun{},
		Partitions: []PartitionRun{}, Batches: []LostBatch{}, Sinks: []SinkLoss{}, Snapshots: append([]string{}, p.remove...), Voters: p.voters,
	}
	for _, d := range p.report.Damage {
		r.Damage = append(r.Damage, d.Describe())
	}
	for _, run := range p.dropped() {
		r.Drops = append(r.Drops, EntryRun(run))
	}
	for _, run := range p.gaps() {
		r.Unreadable = append(r.Unreadable, EntryRun(run))
	}
	r.Partitions = p.reread()
	r.Batches = p.lostBatches()
	whole := p.before.LastSeq()
	if p.void > whole {
		r.VoidFrom, r.VoidTo = batchID(id, whole+1), batchID(id, p.void)
	}
	for _, k := range p.after.Sinks() {
		s := SinkLoss{Name: k.Name, Next: batchID(id, k.Cursor), Detached: k.Detached}
		had := p.had(k.Name)
		if _, told := p.told[k.Name]; !told {
			s.MayHaveMore = p.uncertain()
		}
		if known, _ := p.known.Sink(k.Name); known.Detached || k.Detached {
			had = 0 // its numbers are those of chunks
		}
		if p.last < p.end && had > whole+1 {
			s.Again = BatchesText(shortID(id, whole+1), shortID(id, had-1))
		}
		r.Sinks = append(r.Sinks, s)
	}
	for _, ref := range p.known.Parked() {
		if _, kept := p.after.ParkedRecord(ref.ID); !kept {
			r.Parked++
		}
	}
	return r
}

// reread lists the offsets after the end of the shorter log.
func (p *repairPlan) reread() []PartitionRun {
	if p.last >= p.end {
		return []PartitionRun{}
	}
	next := map[partitionName]int64{}
	for name, n := range p.facts.next {
		next[name] = n
	}
	for _, l := range p.facts.left {
		if l.index > p.last {
			next[l.partitionName] = max(next[l.partitionName], l.next)
		}
	}
	posted := maps.Clone(p.facts.posted)
	for _, pos := range p.known.Positions() {
		name := partitionName{pos.Topic, pos.Partition}
		next[name] = max(next[name], pos.Next)
		posted[name.topic] = posted[name.topic] || pos.TopicID == record.PostedTopicID()
	}
	runs := []PartitionRun{}
	for name, n := range next {
		// A partition that the shorter log does not know starts like a new one.
		pos, _ := p.after.Position(name.topic, name.partition)
		if posted[name.topic] { // the repair moves such a partition far ahead
			pos, _ = p.before.Position(name.topic, name.partition)
		}
		if pos.Next < n || p.uncertain() {
			runs = append(runs, PartitionRun{name.topic, name.partition, pos.Next, max(n, pos.Next) - 1, p.uncertain(), posted[name.topic]})
		}
	}
	slices.SortFunc(runs, func(a, b PartitionRun) int {
		if c := strings.Compare(a.Topic, b.Topic); c != 0 {
			return c
		}
		return int(a.Partition) - int(b.Partition)
	})
	return runs
}

// lostBatches lists the kept batches that lose entries.
func (p *repairPlan) lostBatches() []LostBatch {
	lost := []LostBatch{}
	keeps := []repair.Run{{First: p.first, Last: p.last}}
	for seq := p.known.FirstSeq(); seq <= p.known.LastSeq(); seq = p.known.After(seq) {
		layout, _ := p.known.Layout(seq)
		if first, last := layout.Bounds(); within(keeps, first, last) && seq <= p.before.LastSeq() {
			continue
		}
		info, _ := p.known.Batch(seq)
		b := LostBatch{
			ID: info.ID.String(), CutAt: time.UnixMilli(info.CutAt).UTC(), Records: info.Records,
			Had: []string{}, Lacked: []string{}, Ranges: info.Ranges,
		}
		for _, k := range p.known.Sinks() {
			switch {
			case k.Detached && seq < k.Needs(): // it gets those records from Kafka
			case p.reached(k) > seq:
				b.Had = append(b.Had, k.Name)
			default:
				b.Lacked = append(b.Lacked, k.Name)
			}
		}
		b.History = len(b.Lacked) == 0 && len(p.known.Sinks()) > 0 && firstOf(layout) < p.first
		lost = append(lost, b)
	}
	return lost
}
