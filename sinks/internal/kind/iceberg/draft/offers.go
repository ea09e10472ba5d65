package draft

import (
	"maps"
	"slices"

	"forebay/sinks/internal/kind/iceberg/state"
)

// maxOffered bounds the files of earlier attempts that offers remembers. Further ones stay as orphans.
const maxOffered = 100_000

// Offers holds the files of a lane's commits that were sent, and may still land. No error rules that
// out, because a proxy may have sent a request twice.
type Offers struct {
	files map[string]bool
	from  origin
	// sequence is the highest sequence number of their snapshots.
	sequence int64
}

// origin names a lane's newest snapshot. It changes when one of the lane's snapshots lands.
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

// Add protects the files of a draft's snapshot, before its commit is sent.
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

// Review gives the files to a draft for deletion, if other snapshots have taken all their sequence
// numbers. It forgets them if one of the commits may have landed.
func (o *Offers) Review(v *state.View, lane uint32, d *Draft) {
	switch {
	case o.from != originOf(v, lane) || len(o.files) > maxOffered:
		*o = Offers{}
	case v.LastSequenceNumber >= o.sequence:
		o.release(d)
	}
}

// Applied is told that the draft's newest snapshot was committed, which shuts out all others.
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
