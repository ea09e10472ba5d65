package upsert

import (
	"context"

	"forebay/internal/base/budget"
)

// bucket is the beginning of a key's hash.
type bucket uint16

const (
	bucketBits        = 14
	buckets    bucket = 1 << bucketBits
	// A record has noBucket if it changes nothing, and anyBucket if it has several rows.
	noBucket, anyBucket = buckets, buckets + 1
)

func bucketOf(hash uint64) bucket { return bucket(hash >> (64 - bucketBits)) }

// share is the buckets from one on, and below another.
type share struct{ from, below bucket }

func (s share) has(b bucket) bool { return (b >= s.from && b < s.below) || b == anyBucket }

func (s share) width() bucket { return s.below - s.from }

// loanBytes is what an allowance borrows at a time.
const loanBytes = 4 << 20

// allowance is the memory of a pass.
type allowance struct {
	// lender may be nil.
	lender    *budget.Budget
	own, lent int
}

func newAllowance(ctx context.Context, own int) *allowance {
	return &allowance{lender: budget.Of(ctx), own: own}
}

// covers borrows if it must.
func (a *allowance) covers(bytes int) bool {
	for bytes > a.size() && a.lender != nil && a.lender.Take(loanBytes) {
		a.lent += loanBytes
	}
	return bytes <= a.size()
}

func (a *allowance) size() int { return a.own + a.lent }

func (a *allowance) giveBack() {
	if a.lent > 0 {
		a.lender.Give(int64(a.lent))
	}
}

// debt is memory that a run cannot do without. It is taken from the lender even if that has too
// little, so that the keys of later passes and the encoding of all sinks borrow less instead.
type debt struct {
	// lender may be nil.
	lender *budget.Budget
	bytes  int
}

func (d *debt) set(bytes int) {
	if d.lender != nil {
		d.lender.Overdraw(int64(bytes - d.bytes))
	}
	d.bytes = bytes
}
