package state

import (
	"cmp"
	"slices"

	"forebay/internal/record"
)

// history holds the fields that version 3 of a snapshot adds.
type history struct {
	epochs  []epochsOf // of partitions that have any, in order
	rewound []record.Rewound
	sinks   []sinkExtra
	left    []leftBatch
}

type epochsOf struct {
	topic     string
	partition int32
	epochs    []epoch
}

// sinkExtra holds the fields of a sink that version 3 adds.
type sinkExtra struct {
	name                  string
	generation, delivered uint64
}

func (h *history) empty() bool { return len(h.epochs)+len(h.rewound)+len(h.sinks)+len(h.left) == 0 }

func (h *history) fields(c *coder) {
	list(c, &h.epochs, codeEpochs)
	list(c, &h.rewound, codeRewound)
	list(c, &h.sinks, codeSinkExtra)
	list(c, &h.left, codeLeftBatch)
}

// history collects the fields of version 3 for Marshal.
func (s *State) history() history {
	h := history{rewound: s.rewound, left: s.left.batches}
	for _, t := range s.topics {
		for n, p := range t.partitions {
			if len(p.epochs) > 0 {
				h.epochs = append(h.epochs, epochsOf{t.name, n, p.epochs})
			}
		}
	}
	slices.SortFunc(h.epochs, func(a, b epochsOf) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
	})
	for _, k := range s.sinks {
		if k.generation > 0 || k.delivered > 0 {
			h.sinks = append(h.sinks, sinkExtra{k.name, k.generation, k.delivered})
		}
	}
	return h
}

// restoreHistory puts the fields of version 3 into the state. It drops items of unknown partitions
// and sinks. Unmarshal notices that, because the state then marshals to other bytes.
func (s *State) restoreHistory(h history) {
	s.rewound, s.left.batches = h.rewound, h.left
	for _, e := range h.epochs {
		if p := s.partition(e.topic, e.partition); p != nil {
			p.epochs = e.epochs
		}
	}
	for _, e := range h.sinks {
		if i, found := s.sinkAt(e.name); found {
			s.sinks[i].generation, s.sinks[i].delivered = e.generation, e.delivered
		}
	}
}

func codeEpochs(c *coder, e *epochsOf) {
	c.str(&e.topic)
	c.i32(&e.partition)
	list(c, &e.epochs, func(c *coder, v *epoch) {
		c.i32(&v.number)
		c.i64(&v.from)
	})
}

func codeRewound(c *coder, r *record.Rewound) {
	c.str(&r.Topic)
	c.id((*[16]byte)(&r.TopicID))
	c.i32(&r.Partition)
	c.i64(&r.First)
	c.i64(&r.Last)
	c.i64(&r.At)
}

func codeSinkExtra(c *coder, e *sinkExtra) {
	c.str(&e.name)
	c.u64(&e.generation)
	c.u64(&e.delivered)
}

func codeLeftBatch(c *coder, b *leftBatch) {
	c.u64(&b.seq)
	c.str(&b.sink)
	codeExclusions(c, &b.exclusions)
}

// rebuildHistory is rebuild for the fields of version 3.
func (s *State) rebuildHistory(require func(bool, string)) {
	for _, t := range s.topics {
		for _, p := range t.partitions {
			require(len(p.epochs) <= maxEpochs, "leader epochs")
			for i, v := range p.epochs {
				after := i == 0 || (p.epochs[i-1].number < v.number && p.epochs[i-1].from < v.from)
				require(after && v.number >= 0 && v.from >= 0 && v.from <= p.next, "leader epochs")
			}
		}
	}
	for i := range s.left.batches {
		b := &s.left.batches[i]
		k, err := s.sink(b.sink)
		require(err == nil && k.cursor != b.seq && s.batch(b.seq) != nil, "records excluded from batches")
		if i > 0 {
			a := &s.left.batches[i-1]
			require(a.seq < b.seq || (a.seq == b.seq && a.sink < b.sink), "records excluded from batches")
		}
		b.rebuild(require)
		s.left.runs += b.runs()
		require(b.records > 0, "records excluded from batches")
	}
}
