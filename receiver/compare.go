package receiver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
	"forebay/receiver/recordset"
)

// A Kafka that was restored from a copy can have other records at the same offsets and leader
// epochs. So whenever another broker process may be answering, the next fetch begins at the last
// record that was read. The claim compares that record before it takes any other.

// comparison is a feed's part in that. The feed's lock guards it.
type comparison struct {
	phase comparePhase
	from  int64     // while compareAsked: the record's offset, or -1 if there is none to compare
	at    time.Time // when the last comparison got its response
	// outOfRange means that the broker has given that answer once in this comparison.
	outOfRange bool
}

type comparePhase uint8

const (
	compareDone  comparePhase = iota
	compareDue                // fetch nothing until the claim has taken all that is buffered
	compareAsked              // the next chunk is to be compared
	// The record did not come: fetch after it, and ask again before anything is taken.
	comparePutOff
)

// comparing reports whether the next fetch is for the last record. The caller holds the lock.
func (f *feed) comparing() bool { return f.compare.phase == compareAsked && f.compare.from >= 0 }

// fetchOffset returns where the next fetch begins. The caller holds the lock.
func (f *feed) fetchOffset() int64 {
	if f.comparing() {
		return f.compare.from
	}
	return f.next
}

// distrust makes a comparison due, unless one is under way. The caller holds the lock.
func (f *feed) distrust() {
	if f.compare.phase == compareDone {
		f.compare.phase = compareDue
		notify(f.wake)
	}
}

// connected is told when the connection of a response was opened. If that is newer than the last
// comparison, the feed discards the response.
func (f *feed) connected(at time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if at.After(f.compare.at) {
		f.distrust()
	}
}

// putOffOutOfRange reports whether an answer of "out of range" may concern only the compared
// record. A fetch after that record then shows whether it has expired.
func (f *feed) putOffOutOfRange() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.comparing() || f.compare.outOfRange {
		return false
	}
	f.compare.phase, f.compare.outOfRange = comparePutOff, true
	return true
}

// awaitsClaim reports whether a comparison is due, and the claim has taken all chunks.
func (f *feed) awaitsClaim() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.compare.phase == compareDue && len(f.chunks) == 0
}

// askFor begins a comparison. The feed must be empty.
func (f *feed) askFor(last record.Fingerprint) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.compare.phase, f.compare.from = compareAsked, -1
	if last.Known() && last.Offset >= f.oldest {
		f.compare.from, f.follower.active = last.Offset, false // only the leader is believed
	}
	f.askedLeader = kafkaconn.Leader{Broker: -1} // discards the response to a request under way
}

// lastRead returns the fingerprint of the partition's last record.
func (c *claim) lastRead() record.Fingerprint {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.run != nil {
		return c.run.Fingerprint()
	}
	return c.last
}

// verdict is what Kafka has in the place of a record that was read.
type verdict uint8

const (
	recordAbsent verdict = iota
	recordSame
	recordOther
)

// errDiverged ends the taking of a chunk that does not continue what was read.
var errDiverged = errors.New("the partition has diverged")

// compare returns errDiverged if the claim must not take the first chunk of a comparison.
func (c *claim) compare(ctx context.Context, set []byte) error {
	r, last := c.s.r, c.lastRead()
	found, err := c.lookUp(ctx, set, last)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case found == recordSame:
		r.endDivergence(c.key)
	case found == recordOther, r.divergenceOf(c.key) != nil: // absence refutes nothing
		return errDiverged
	case err != nil:
		r.warnOfDoubt(c.key, fmt.Sprintf("cannot compare offset %d with the record that was previously consumed at that offset: %v", last.Offset, err))
	}
	return nil
}

// lookUp looks for a record in a chunk. It does not ask whether its transaction was aborted.
func (c *claim) lookUp(ctx context.Context, set []byte, last record.Fingerprint) (verdict, error) {
	for last.Known() && len(set) > 0 {
		h, err := recordset.Next(set)
		if err != nil {
			return recordAbsent, err
		}
		if h.Last >= last.Offset {
			return c.lookIn(ctx, set, h, last)
		}
		set = set[h.Size:]
	}
	return recordAbsent, nil
}

// lookIn is lookUp for the first batch of a set.
func (c *claim) lookIn(ctx context.Context, set []byte, h recordset.Header, last record.Fingerprint) (verdict, error) {
	release, err := c.s.r.cfg.Unpacking.open(ctx, &c.reader, set, h)
	if err != nil {
		return recordAbsent, err
	}
	defer release()
	defer c.reader.Drop(c.s.keptUnpacked())
	if h.Control && h.First == last.Offset {
		return recordOther, nil
	}
	for rec := new(record.Record); ; {
		switch more, err := c.reader.Next(rec); {
		case !more, rec.Offset > last.Offset:
			return recordAbsent, err
		case rec.Offset < last.Offset:
		case record.FingerprintOf(rec) == last:
			return recordSame, nil
		default:
			return recordOther, nil
		}
	}
}

// divergedRetry is the wait before a diverged partition is compared again. The address may lead to
// the right Kafka by then.
const divergedRetry = 30 * time.Second

// waitDiverged reports the partition, and returns when it is time to compare again.
func (c *claim) waitDiverged(ctx context.Context) {
	last := c.lastRead()
	c.refetch(true)
	c.s.r.noteDivergence(c.key, &divergence{record.Position{TopicID: c.id, Next: c.next}, last})
	if retry.Sleep(ctx, divergedRetry) == nil {
		c.feed.askFor(last)
		c.refetch(false)
	}
}
