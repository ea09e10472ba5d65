package state

import (
	"encoding/binary"
	"maps"
	"slices"
	"sort"
	"strconv"

	"forebay/internal/record"
)

const (
	// MaxReceipts bounds the idempotency keys of one receiver in a lane. The leader keeps to the
	// configured bound, which is lower. A block beyond this one is refused.
	MaxReceipts = 1 << 24
	// postedLeap is how far the offsets of posted records jump when neither floor nor clock gives
	// a target. The lost end of a log cannot have held that many records.
	postedLeap = 1_000_000_000_000
	// keyClockKey names the administrative value that holds a reading of the key clock.
	keyClockKey = "posted.clock"
)

// receipts holds the idempotency keys that still count. ../../receiver/httpin/DESIGN.md explains
// the rules.
type receipts struct {
	// clock is the highest record.Posted.Clock of an accepted block.
	clock   int64
	windows map[string]*keyWindow // by receiver; none is empty
}

// keyWindow holds the receipts of one receiver.
type keyWindow struct {
	// length is the record.Posted.Window of the receiver's last block.
	length int64
	list   []dated // oldest first
	// places gives each key's position in list, plus forgotten. Both may wrap around.
	places    map[record.PostKey]uint32
	forgotten uint32
}

// dated is a receipt with the key clock at which it was accepted.
type dated struct {
	record.Receipt
	at int64
}

// expired counts the receipts that are at least length old. A nil window has none.
func (w *keyWindow) expired(now, length int64) int {
	if w == nil {
		return 0
	}
	return sort.Search(len(w.list), func(i int) bool { return w.list[i].at+length > now })
}

// KeyClock is the clock by which idempotency keys age, in milliseconds.
// It is the highest reading that a block or [SetKeyClock] has stored.
func (s *State) KeyClock() int64 {
	return max(s.receipts.clock, s.number(keyClockKey, record.MaxKeyClock))
}

// SetKeyClock returns the entry that stores a reading of the key clock without a block.
func SetKeyClock(clock int64) Set { return Set{Key: keyClockKey, Value: strconv.FormatInt(clock, 10)} }

// number reads an administrative value. It is 0 unless the value is a number from 0 to most.
func (s *State) number(key string, most int64) int64 {
	n, err := strconv.ParseInt(s.values[key], 10, 64)
	if err != nil || n < 0 || n > most {
		return 0
	}
	return n
}

// KeyReceivers lists the receivers that have receipts, including expired ones.
func (s *State) KeyReceivers() []string { return slices.Sorted(maps.Keys(s.receipts.windows)) }

// Receipt returns a key's receipt if the key still counts, so that a block with it would be
// refused. at gives that block's receiver, clock and window.
func (s *State) Receipt(at *record.Posted, key record.PostKey) (record.Receipt, bool) {
	return s.receipts.find(at, key)
}

// Receipts counts the receiver's keys that are within their window at that clock. next is the
// number of milliseconds until the oldest of them expires.
func (s *State) Receipts(at *record.Posted) (count int, next int64) { return s.receipts.count(at) }

func (r *receipts) find(at *record.Posted, key record.PostKey) (record.Receipt, bool) {
	if w := r.windows[at.Receiver]; w != nil {
		if place, ok := w.places[key]; ok {
			if d := &w.list[place-w.forgotten]; d.at+at.Window > max(r.clock, at.Clock) {
				return d.Receipt, true
			}
		}
	}
	return record.Receipt{}, false
}

func (r *receipts) count(at *record.Posted) (count int, next int64) {
	w, now := r.windows[at.Receiver], max(r.clock, at.Clock)
	n := w.expired(now, at.Window)
	if w == nil || n == len(w.list) {
		return 0, 0
	}
	return len(w.list) - n, w.list[n].at + at.Window - now
}

// check refuses a block with a key that still counts. p is nil for a block from Kafka.
func (r *receipts) check(p *record.Posted) error {
	if p == nil || len(p.Receipts) == 0 {
		return nil
	}
	seen := make(map[record.PostKey]bool, len(p.Receipts))
	for i := range p.Receipts {
		key := p.Receipts[i].Key
		if _, known := r.find(p, key); known || seen[key] {
			return refused("receiver %q has already stored the idempotency key %x", p.Receiver, key)
		}
		seen[key] = true
	}
	if n, _ := r.count(p); n+len(p.Receipts) > MaxReceipts {
		return refused("too many idempotency keys: receiver %q already has %d", p.Receiver, n)
	}
	return nil
}

// take moves the clock, forgets the expired keys of all receivers, and adds those of a block.
func (r *receipts) take(p *record.Posted) {
	if p == nil {
		return
	}
	r.clock = max(r.clock, p.Clock)
	if w := r.windows[p.Receiver]; w != nil {
		w.length = p.Window
	}
	for name, w := range r.windows { // the order does not matter
		if n := w.expired(r.clock, w.length); n == len(w.list) {
			delete(r.windows, name)
		} else {
			w.forget(n)
		}
	}
	if len(p.Receipts) == 0 {
		return
	}
	w := r.windows[p.Receiver]
	if w == nil {
		if r.windows == nil {
			r.windows = map[string]*keyWindow{}
		}
		w = &keyWindow{length: p.Window, places: map[record.PostKey]uint32{}}
		r.windows[p.Receiver] = w
	}
	for _, receipt := range p.Receipts {
		w.places[receipt.Key] = w.forgotten + uint32(len(w.list))
		w.list = append(w.list, dated{receipt, r.clock})
	}
}

// forget drops the n oldest receipts.
func (w *keyWindow) forget(n int) {
	for i := range w.list[:n] {
		delete(w.places, w.list[i].Key)
	}
	w.list = w.list[n:]
	w.forgotten += uint32(n)
}

// stampOf tells the parts of two posted blocks apart. Unlike blocks from Kafka, they may have the
// same spans and different bytes. The stamp of a block from Kafka is 0.
func stampOf(sum *record.Summary) uint64 {
	if sum.Posted == nil {
		return 0
	}
	return 1<<32 | uint64(sum.Posted.Checksum)
}

// leapPosted moves the offsets of posted records far ahead, after the end of the log was lost.
// Sinks may hold lost records under the next offsets, and new records must not share their names.
// A partition moves to the posted floor. If it has reached that already, it moves by postedLeap.
func (s *State) leapPosted() {
	var moved []*partition
	for _, t := range s.topics {
		if t.id != record.PostedTopicID() {
			continue
		}
		for _, p := range t.partitions {
			moved = append(moved, p)
		}
	}
	slices.SortFunc(moved, byTopicPartition)
	floor := s.PostedFloor()
	for _, p := range moved {
		if p.unfinished != nil {
			s.abandon(p.unfinished)
		}
		switch {
		case p.next < floor:
			p.next, p.split = floor, len(p.runs) > 0
		case p.next < record.MaxOffset/2:
			p.next, p.split = p.next+postedLeap, len(p.runs) > 0
		}
	}
}

// hasReceipts reports whether the state needs version 5 of the snapshot.
func (s *State) hasReceipts() bool {
	return s.receipts.clock > 0 || len(s.receipts.windows) > 0 ||
		slices.ContainsFunc(s.large, func(b *largeBlock) bool { return b.stamp != 0 })
}

// codeReceipts codes the fields that version 5 of a snapshot adds.
func (s *State) codeReceipts(c *coder) {
	r := &s.receipts
	c.i64(&r.clock)
	if r.clock < 0 || r.clock > record.MaxKeyClock {
		c.fail("inconsistent snapshot: key clock")
	}
	for _, b := range s.large {
		c.u64(&b.stamp)
	}
	if c.reading {
		r.windows = map[string]*keyWindow{}
	}
	codeSorted(c, &r.windows, func(c *coder, w **keyWindow) {
		if c.reading {
			*w = &keyWindow{}
		}
		(*w).fields(c, r.clock)
	})
}

func (w *keyWindow) fields(c *coder, clock int64) {
	if !c.reading {
		c.buf = slices.Grow(c.buf, 32*len(w.list))
	}
	c.i64(&w.length)
	var last dated
	list(c, &w.list, func(c *coder, d *dated) {
		c.id((*[16]byte)(&d.Key))
		step, offsets := d.at-last.at, d.First-last.First
		c.i64(&step)
		c.i64(&offsets)
		if !c.reading {
			c.buf = binary.BigEndian.AppendUint64(c.buf, d.Digest)
		} else if b := c.next(8); c.err == nil {
			d.at, d.First, d.Digest = last.at+step, last.First+offsets, binary.BigEndian.Uint64(b)
		}
		if d.at < last.at || d.at > clock {
			c.fail("inconsistent snapshot: order of the receipts")
		}
		last = *d
	})
	if !c.reading {
		return
	}
	w.places = make(map[record.PostKey]uint32, len(w.list))
	for i := range w.list {
		w.places[w.list[i].Key] = uint32(i)
	}
	if w.length < 0 || w.length > record.MaxKeyClock || len(w.list) == 0 || len(w.places) != len(w.list) {
		c.fail("inconsistent snapshot: receipts")
	}
}
