package state

// letterState holds the fields that version 4 of a snapshot adds.
type letterState struct {
	waiting []waitingParcel
	batches []batchParcels     // of batches that have parcels, by number
	parked  []parkedNotes      // of parked letters, by id
	sinks   []sinkLetterCounts // of sinks that have counts, by name
}

type batchParcels struct {
	seq     uint64
	parcels []Parcel
}

type parkedNotes struct {
	id, copyOf uint64
	notes      []Note
}

type sinkLetterCounts struct {
	name           string
	sent, redriven int64
}

func (ls *letterState) empty() bool {
	return len(ls.waiting)+len(ls.batches)+len(ls.parked)+len(ls.sinks) == 0
}

func (ls *letterState) fields(c *coder) {
	list(c, &ls.waiting, func(c *coder, p *waitingParcel) {
		codeParcel(c, &p.Parcel)
		list(c, &p.ids, codeRecordID)
	})
	list(c, &ls.batches, func(c *coder, b *batchParcels) {
		c.u64(&b.seq)
		list(c, &b.parcels, codeParcel)
	})
	list(c, &ls.parked, func(c *coder, p *parkedNotes) {
		c.u64(&p.id)
		c.u64(&p.copyOf)
		list(c, &p.notes, codeNote)
	})
	list(c, &ls.sinks, func(c *coder, k *sinkLetterCounts) {
		c.str(&k.name)
		c.i64(&k.sent)
		c.i64(&k.redriven)
	})
}

func codeParcel(c *coder, p *Parcel) {
	c.u64(&p.Index)
	c.u64(&p.First)
	c.str(&p.From)
	c.str(&p.To)
	c.i64(&p.Records)
	c.i64(&p.Bytes)
}

// letterState collects the fields of version 4 for Marshal.
func (s *State) letterState() letterState {
	ls := letterState{waiting: s.waiting}
	for i := range s.batches {
		if b := &s.batches[i]; len(b.parcels) > 0 {
			ls.batches = append(ls.batches, batchParcels{b.seq, b.parcels})
		}
	}
	for i := range s.parked.refs {
		if r := &s.parked.refs[i]; r.CopyOf != 0 || len(r.Notes) > 0 {
			ls.parked = append(ls.parked, parkedNotes{r.ID, r.CopyOf, r.Notes})
		}
	}
	for _, k := range s.sinks {
		if k.sent != 0 || k.redriven != 0 {
			ls.sinks = append(ls.sinks, sinkLetterCounts{k.name, k.sent, k.redriven})
		}
	}
	return ls
}

// restoreLetters puts the fields of version 4 into a state whose batches are numbered. Like
// restoreHistory, it drops the items that belong to nothing.
func (s *State) restoreLetters(c *coder, ls letterState) {
	s.waiting = ls.waiting
	for _, p := range ls.waiting {
		if p.Records < 1 || p.Records != int64(len(p.ids)) {
			c.fail("inconsistent snapshot: waiting letters")
		}
	}
	for _, e := range ls.batches {
		if b := s.batch(e.seq); b != nil {
			b.parcels = e.parcels
		}
	}
	for _, e := range ls.parked {
		if r := s.parked.find(e.id); r != nil {
			r.CopyOf, r.Notes = e.copyOf, e.notes
		}
	}
	for _, e := range ls.sinks {
		if i, found := s.sinkAt(e.name); found {
			s.sinks[i].sent, s.sinks[i].redriven = e.sent, e.redriven
		}
	}
}
