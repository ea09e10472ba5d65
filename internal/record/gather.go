package record

import "strings"

// maxRunLetters bounds the letters that a RunPlan remembers.
const maxRunLetters = 100_000

// RunPlan decides which consecutive batches a sink can get as one. Such a run must keep the
// promise of a [Batch], that no two records have the same name.
type RunPlan struct {
	// MaxBytes and MaxRecords bound a run of more than one batch. A MaxRecords of 0 is no bound.
	MaxBytes, MaxRecords int64
	// Last is the newest batch of the run, or 0. Full says that no further one fits.
	Last uint64
	Full bool

	bytes   int64
	records int64
	spans   map[RecordID]Range // of the blocks, by topic and partition
	above   map[RecordID]int64 // the offset after all blocks and letters, by the same key
	letters map[RecordID]bool
}

// RunPart is what a sink gets of one batch.
type RunPart struct {
	Seq     uint64
	Bytes   int64
	Records int64
	Ranges  []Range
	Letters []RecordID
	// Want selects the topics of Ranges. Nil selects all.
	Want func(topic string) bool
}

// AddLetter adds a dead letter or a redriven record. It keeps no reference to rec's memory.
func (b *RunPart) AddLetter(rec *Record) {
	b.Bytes += rec.Size()
	b.Records++
	b.Letters = append(b.Letters, RecordID{Topic: strings.Clone(rec.Topic), Partition: rec.Partition, Offset: rec.Offset})
}

// Add puts the next batch into the run, or else sets Full. The first batch always fits.
func (p *RunPlan) Add(b RunPart) {
	if p.Last == 0 {
		p.spans, p.above, p.letters = map[RecordID]Range{}, map[RecordID]int64{}, map[RecordID]bool{}
	} else if p.Full || b.Seq != p.Last+1 || !p.hasRoomFor(&b) || p.mayRepeat(&b) {
		p.Full = true
		return
	}
	for _, r := range b.Ranges {
		if b.Want != nil && !b.Want(r.Topic) {
			continue
		}
		key := RecordID{Topic: r.Topic, Partition: r.Partition}
		if before, seen := p.spans[key]; seen {
			r.First, r.Last = min(r.First, before.First), max(r.Last, before.Last)
		}
		p.spans[key], p.above[key] = r, max(p.above[key], r.Last+1)
	}
	for _, id := range b.Letters {
		key := RecordID{Topic: id.Topic, Partition: id.Partition}
		p.letters[id], p.above[key] = true, max(p.above[key], id.Offset+1)
	}
	p.Last, p.bytes = b.Seq, p.bytes+b.Bytes
	p.records += b.Records
	p.Full = p.bytes >= p.MaxBytes || len(p.letters) >= maxRunLetters
}

func (p *RunPlan) hasRoomFor(b *RunPart) bool {
	return p.bytes+b.Bytes <= p.MaxBytes && (p.MaxRecords == 0 || p.records+b.Records <= p.MaxRecords)
}

// mayRepeat tells whether the batch may have a name that the run has.
func (p *RunPlan) mayRepeat(b *RunPart) bool {
	for _, r := range b.Ranges {
		if r.First < p.above[RecordID{Topic: r.Topic, Partition: r.Partition}] && (b.Want == nil || b.Want(r.Topic)) {
			return true
		}
	}
	for _, id := range b.Letters {
		span, seen := p.spans[RecordID{Topic: id.Topic, Partition: id.Partition}]
		if p.letters[id] || (seen && span.First <= id.Offset && id.Offset <= span.Last) {
			return true
		}
	}
	return false
}

// RefusalsFullError ends an attempt whose list of refusals is full. The limit is meant for one
// batch. So the deliverer of a run records List, and tries again without those records.
type RefusalsFullError struct {
	List []Refusal
	Err  error
}

func (e *RefusalsFullError) Error() string { return e.Err.Error() }
func (e *RefusalsFullError) Unwrap() error { return e.Err }
