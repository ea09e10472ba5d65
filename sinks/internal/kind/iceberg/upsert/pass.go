package upsert

import (
	"context"
	"errors"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile"
)

const (
	// maxRemembered bounds the records whose bucket is kept. Every reading maps the later ones.
	maxRemembered = 4 << 20
	// partialGrowth is by how much partial changes together are taken to outgrow the longest.
	partialGrowth = 4
)

var errOtherReading = errors.New("two reads of the same batch produced different keys; please report this as a bug")

// pass applies the changes of one share of the keys.
type pass struct {
	*try
	keys    *keySet
	applier *datafile.Applier
	// applied has the steps of the current record, which count only if all succeed.
	applied []step
}

// step is an applied change, with the state before it.
type step struct {
	entry  *entry
	before *datafile.State
}

func (p *pass) run(ctx context.Context) error {
	if err := p.read(ctx, p.collect); err != nil {
		return err
	}
	if observer := p.observer; observer != nil {
		p.observer = nil
		if err := observer.End(ctx); err != nil {
			return err
		}
	}
	if len(p.keys.entries) == 0 {
		return nil
	}
	found, err := p.lookUp(ctx, p.keys)
	if err != nil {
		return err
	}
	p.applier = p.keyed.NewApplier()
	if err := p.read(ctx, p.apply); err != nil {
		return err
	}
	if isRewind := p.cfg.Batch.Superseded != nil; p.applier.HasIgnoredUnversioned && !isRewind {
		p.cfg.Writer.NoteIgnoredUnversioned()
	}
	return p.finish(found)
}

// read passes on the records that may have a key of the share, each with its place in the batch.
func (p *pass) read(ctx context.Context, take func(context.Context, *record.Record, int) error) error {
	place := -1
	return p.cfg.Batch.Read(ctx, func(rec *record.Record) error {
		place++
		if place < len(p.buckets) && !p.keys.has(p.buckets[place]) {
			return nil
		}
		return take(ctx, rec, place)
	})
}

// changesOf returns none for a record that is refused whatever the table holds.
func (p *pass) changesOf(ctx context.Context, rec *record.Record, place int) ([]datafile.Change, error) {
	if p.refusals.refused[place] {
		return nil, nil
	}
	changes, refused, err := p.keyed.Changes(ctx, rec)
	if refused == nil || p.allSuperseded() {
		return changes, err
	}
	return nil, p.refusals.add(rec, place, refused)
}

// superseded is true if a rewind knows that nothing of a row of the current record remains.
func (p *pass) superseded(row int) bool {
	return p.cfg.Batch.Superseded != nil && p.cfg.Batch.Superseded(row).Whole
}

func (p *pass) allSuperseded() bool {
	rows := p.keyed.MappedRows()
	for i := range rows {
		if !p.superseded(i) {
			return false
		}
	}
	return rows > 0
}

// collect adds the keys of a record.
func (p *pass) collect(ctx context.Context, rec *record.Record, place int) error {
	changes, err := p.changesOf(ctx, rec, place)
	if err != nil {
		return err
	}
	if p.observer != nil && len(changes) > 0 {
		p.observer.Add()
	}
	own := noBucket
	for i := range changes {
		hash := p.hash(changes[i].Key)
		if own = bucketOf(hash); p.keys.has(own) && !p.superseded(i) {
			p.expect(&changes[i], hash)
		}
	}
	if len(changes) > 1 {
		own = anyBucket
	}
	if place == len(p.buckets) && place < maxRemembered {
		p.buckets = append(p.buckets, own)
	}
	return nil
}

// expect counts a change, and charges the memory that its key will need.
func (p *pass) expect(c *datafile.Change, hash uint64) {
	e, bytes := p.keys.find(c.Key, hash), 0
	if e == nil {
		e = p.keys.add(c.Key, hash)
		bytes = entryBytes + len(c.Key)
	}
	bytes -= e.waitingBytes()
	e.changes++
	e.longest = max(e.longest, uint32(len(c.Row)))
	e.keeps = e.keeps || len(c.Kept) > 0
	p.keys.charge(e, bytes+e.waitingBytes())
}

// waitingBytes is the memory for the key's row between its changes.
func (e *entry) waitingBytes() int {
	switch {
	case e.changes < 2:
		return 0
	case e.keeps:
		return stateBytes + int(e.longest)*int(min(e.changes-1, partialGrowth))
	}
	return stateBytes + int(e.longest)
}

// apply applies all changes that a record has in the share, or none.
func (p *pass) apply(ctx context.Context, rec *record.Record, place int) error {
	changes, err := p.changesOf(ctx, rec, place)
	if err != nil {
		return err
	}
	var refused error
	p.applied = p.applied[:0]
	for i := range changes {
		hash := p.hash(changes[i].Key)
		if !p.keys.has(bucketOf(hash)) || p.superseded(i) {
			continue
		}
		e := p.keys.find(changes[i].Key, hash)
		if e == nil {
			return errOtherReading
		}
		if changes[i].KeepsVersion && p.hasLaterVersion(i) {
			changes[i].YieldToVersion()
		}
		if reason := p.change(e, &changes[i]); reason != nil && refused == nil {
			refused = sinks.InRow(reason, i, len(changes))
		}
	}
	if len(changes) == 1 {
		p.noteRowless(rec, &changes[0], refused)
	}
	if refused != nil {
		p.undo()
		p.spoiled = p.spoiled || (len(changes) > 1 && p.keys.width() < buckets)
		if err := p.refusals.add(rec, place, refused); err != nil {
			return err
		}
	}
	return p.writeFinished()
}

// hasLaterVersion is true if a rewind knows that a later record writes a version for a row of the
// current record.
func (p *pass) hasLaterVersion(row int) bool {
	return p.cfg.Batch.Superseded != nil && p.cfg.Batch.Superseded(row).Columns != 0
}

// noteRowless takes the only change of a record, and the result of applying it.
func (p *pass) noteRowless(rec *record.Record, c *datafile.Change, refused error) {
	switch removesRow := c.Delete && c.Row == nil; {
	case refused != nil && c.Op == sinks.OpUpdate:
		p.rowless.NoteRefusal(string(c.Key), record.IDOf(rec), refused)
	case refused == nil && removesRow && !p.rowless.IsEmpty():
		p.rowless.NoteDelete(string(c.Key), record.IDOf(rec))
	}
}

func (p *pass) change(e *entry, c *datafile.Change) (refused error) {
	p.applied = append(p.applied, step{e, e.state})
	state := datafile.State{Exists: e.stored}
	if e.state != nil {
		state = *e.state
	}
	state, refused = p.applier.Apply(c, state)
	e.state = &state
	return refused
}

func (p *pass) undo() {
	for i := len(p.applied) - 1; i >= 0; i-- {
		p.applied[i].entry.state = p.applied[i].before
	}
}

// writeFinished writes the rows whose last change was in the current record.
func (p *pass) writeFinished() error {
	for _, s := range p.applied {
		e, state := s.entry, s.entry.state
		if e.changes--; e.changes > 0 || state == nil {
			continue
		}
		e.state, e.changed = nil, state.Changed
		if !state.Changed || !state.Exists {
			continue
		}
		if err := p.out.Write(state.Row); err != nil {
			return err
		}
	}
	return nil
}

// finish adds the share to the outcome.
func (p *pass) finish(found []*matchedFile) error {
	for _, e := range p.keys.entries {
		if e.changes != 0 {
			return errOtherReading
		}
		if e.repeats {
			p.outcome.Repeats++
		}
		p.outcome.remember(e.hash)
	}
	for _, f := range found {
		all := p.outcome.matchesIn(f.Location())
		for _, m := range f.matches {
			switch {
			case !p.keys.holds(m.entry):
			case m.entry.changed:
				all.Replaced.add(m.position)
			default:
				all.Spared.add(m.position)
			}
		}
	}
	return nil
}
