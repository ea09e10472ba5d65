package page

import (
	"forebay/internal/api"
	"forebay/internal/record"
)

// searchBytes bounds the batches that one search for a last record reads from the disk, by the
// size of their records.
const searchBytes = 1 << 30

// cut names a batch, and has the time of its cut.
type cut struct {
	seq uint64
	at  int64
}

func cutOf(b record.BatchInfo) cut { return cut{b.ID.Seq, b.CutAt} }

// blindSpot is the newest batch of a lane whose records were not counted. A search moves it back.
type blindSpot struct {
	cut
	// budget is how many bytes the search may still read. At 0 it has ended.
	budget int64
}

// blindAt begins a search at a batch.
func blindAt(b record.BatchInfo) blindSpot { return blindSpot{cutOf(b), searchBytes} }

// blindBefore begins a search at the batch before a number. Released batches cannot be searched.
func blindBefore(log Log, seq uint64) blindSpot {
	if before := log.BatchesBefore(seq, 1); len(before) > 0 {
		return blindAt(before[0])
	}
	since, _ := log.Reach()
	return blindSpot{cut: cut{log.FirstSeq() - 1, since}}
}

// search counts batches backwards, and gives each to take. It goes on while wanted says so, and
// the pass has time.
func (s *blindSpot) search(p *pass, wanted func() bool, take func(record.BatchInfo, []record.TopicCount)) {
	for s.budget > 0 && wanted() {
		kept := p.log.Batches(s.seq, 1)
		if len(kept) == 0 || kept[0].ID.Seq != s.seq {
			s.budget = 0
			return
		}
		b, budget := kept[0], s.budget
		counts, known := p.counts(b, false)
		if !known {
			counts, known = p.counts(b, true)
			budget -= max(b.Bytes, 1)
		}
		if !known {
			if p.hasTime() { // the batch cannot be read
				s.budget = 0
			}
			return
		}
		take(b, counts)
		*s = blindBefore(p.log, s.seq)
		s.budget = min(s.budget, max(budget, 0))
	}
}

// newest joins what the lanes know of the last record of a topic or a sink.
type newest struct {
	// found is the newest cut that is known to have a record. bound is the newest that may have one.
	found, bound int64
}

// add adds a lane. found is zero if none of its counted batches has a record.
func (n *newest) add(found cut, blind blindSpot) {
	n.found = max(n.found, found.at)
	if found.seq == 0 || found.seq < blind.seq {
		n.bound = max(n.bound, blind.at)
	}
}

// show sets the time of the last record, or else the time since which there has been none.
func (n newest) show(t *api.Traffic) {
	switch {
	case n.found > 0 && n.found >= n.bound:
		t.LastRecord = instant(n.found)
	case n.bound > 0:
		t.NoneSince = instant(n.bound)
	}
}
