package iceberg

import (
	"maps"
	"slices"
)

// maxOffered bounds the files of earlier attempts that offers remembers. Further ones stay as orphans.
const maxOffered = 100_000

// offers holds the files of a lane's commits that were sent, and may still land. No error rules that
// out, because a proxy may have sent a request twice.
type offers struct {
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

func originOf(v *view, lane uint32) origin {
	return origin{v.UUID, lane, v.marks[lane].Sequence, v.undone[lane]}
}

// Pending reports whether any file belongs to a commit that may still be applied.
func (o *offers) Pending() bool { return len(o.files) > 0 }

// Protects reports whether any file of the draft's newest snapshot belongs to such a commit.
func (o *offers) Protects(d *draft) bool {
	return slices.ContainsFunc(d.files(), func(location string) bool { return o.files[location] })
}

// add protects the files of a draft's snapshot, before its commit is sent.
func (o *offers) add(v *view, lane uint32, d *draft) {
	if o.files == nil {
		o.files = map[string]bool{}
	}
	o.from = originOf(v, lane)
	o.sequence = max(o.sequence, v.LastSequenceNumber+1)
	for _, location := range d.files() {
		if d.unused[location] {
			o.files[location] = true
			delete(d.unused, location)
		}
	}
}

// review gives the files to a draft for deletion, if other snapshots have taken all their sequence
// numbers. It forgets them if one of the commits may have landed.
func (o *offers) review(v *view, lane uint32, d *draft) {
	switch {
	case o.from != originOf(v, lane) || len(o.files) > maxOffered:
		*o = offers{}
	case v.LastSequenceNumber >= o.sequence:
		o.release(d)
	}
}

// landed is told that the draft's newest snapshot was committed, which shuts out all others.
func (o *offers) landed(d *draft) {
	for _, location := range d.files() {
		delete(o.files, location)
	}
	o.release(d)
}

func (o *offers) release(d *draft) {
	maps.Copy(d.unused, o.files)
	*o = offers{}
}
