package draft

import (
	"maps"
	"slices"

	"forebay/sinks/internal/kind/iceberg/state"
)

// maxOffered bounds the files of earlier attempts that [Offers] tracks. Beyond it, the files remain
// as orphans.
const maxOffered = 100_000

// Offers tracks the files of a lane's commits that were sent and may still be applied. No error
// from the catalog rules that out, because a proxy may have sent the request twice. The zero value
// is ready to use.
type Offers struct {
	files map[string]bool
	from  origin
	// sequence is the highest sequence number among the snapshots of those commits.
	sequence int64
}

// origin identifies a lane's newest snapshot, so it changes when one of the lane's snapshots is
// committed.
type origin struct {
	table    string
	lane     uint32
	sequence int64
	undone   bool
}

func originOf(v *state.View, lane uint32) origin {
	return origin{v.UUID, lane, v.Marks[lane].Sequence, v.Undone[lane]}
}

// Pending reports whether any file belongs to a commit that may still be applied.
func (o *Offers) Pending() bool { return len(o.files) > 0 }

// Protects reports whether any file of the draft's newest snapshot belongs to such a commit.
func (o *Offers) Protects(d *Draft) bool {
	return slices.ContainsFunc(d.locations(), func(location string) bool { return o.files[location] })
}

// Add protects the files of a draft's newest snapshot from deletion. It must be called before the
// commit is sent.
func (o *Offers) Add(v *state.View, lane uint32, d *Draft) {
	if o.files == nil {
		o.files = map[string]bool{}
	}
	o.from = originOf(v, lane)
	o.sequence = max(o.sequence, v.LastSequenceNumber+1)
	for _, location := range d.locations() {
		if d.unused[location] {
			o.files[location] = true
			delete(d.unused, location)
		}
	}
}

// Review compares the pending commits with the table. If other snapshots have taken all of their
// sequence numbers, none of them can be applied, so Review hands their files to d for deletion. If
// one of them may have been applied, Review forgets the files without deleting them.
func (o *Offers) Review(v *state.View, lane uint32, d *Draft) {
	switch {
	case o.from != originOf(v, lane) || len(o.files) > maxOffered:
		*o = Offers{}
	case v.LastSequenceNumber >= o.sequence:
		o.release(d)
	}
}

// Applied records that the draft's newest snapshot was committed. That rules out all other pending
// commits, so their files are handed to d for deletion.
func (o *Offers) Applied(d *Draft) {
	for _, location := range d.locations() {
		delete(o.files, location)
	}
	o.release(d)
}

func (o *Offers) release(d *Draft) {
	maps.Copy(d.unused, o.files)
	*o = Offers{}
}
