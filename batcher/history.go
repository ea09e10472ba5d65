package batcher

import (
	"maps"
	"slices"
	"time"

	"forebay/internal/record"
)

// history keeps the newest deliveries of one sink. Its owner's lock guards it.
type history struct {
	sink string
	lane uint32
	ring []pastDelivery
	// errors has the Error of each delivery in the ring that has one, by batch number.
	errors map[uint64]string
}

// pastDelivery is a [Delivery] without pointers. The garbage collector would otherwise scan the rings
// of hundreds of sinks in every cycle.
type pastDelivery struct {
	seq uint64
	// startedAt and doneAt are Unix nanoseconds, or 0.
	startedAt, doneAt      int64
	scheduling, processing time.Duration
	attempts               uint32
	// state is an index into deliveryStates.
	state uint8
}

var deliveryStates = [...]State{"", StateDelivering, StateRetrying, StateBlocked, StateFailed, StateDone, StateLost}

func newHistory(sink string, lane uint32, size int) history {
	return history{sink: sink, lane: lane, ring: make([]pastDelivery, size), errors: map[uint64]string{}}
}

// inherit copies the deliveries of the sink that this one replaces.
func (h *history) inherit(from *history) {
	copy(h.ring, from.ring)
	maps.Copy(h.errors, from.errors)
}

func (h *history) slot(seq uint64) *pastDelivery { return &h.ring[seq%uint64(len(h.ring))] }

// update changes the entry of a batch. It overwrites any other batch in that place.
func (h *history) update(seq uint64, change func(*Delivery)) {
	d, _ := h.find(seq)
	change(&d)
	p := h.slot(seq)
	delete(h.errors, p.seq)
	if d.Error != "" {
		h.errors[seq] = d.Error
	}
	*p = pastDelivery{
		seq: seq, startedAt: packTime(d.StartedAt), doneAt: packTime(d.DoneAt), scheduling: d.SchedulingDelay, processing: d.ProcessingTime,
		attempts: uint32(d.Attempts), state: uint8(max(0, slices.Index(deliveryStates[:], d.State))),
	}
}

// forget removes the entry of a batch.
func (h *history) forget(seq uint64) {
	if p := h.slot(seq); p.seq == seq {
		*p = pastDelivery{}
		delete(h.errors, seq)
	}
}

func (h *history) find(seq uint64) (Delivery, bool) {
	p := h.slot(seq)
	if seq == 0 || p.seq != seq {
		return Delivery{}, false
	}
	d := Delivery{
		Batch: record.BatchID{Lane: h.lane, Seq: seq}, Sink: h.sink, State: deliveryStates[p.state], Attempts: int(p.attempts), Error: h.errors[seq],
		StartedAt: unpackTime(p.startedAt), DoneAt: unpackTime(p.doneAt), SchedulingDelay: p.scheduling, ProcessingTime: p.processing,
	}
	if p.doneAt != 0 {
		d.TotalDelay = p.scheduling + p.processing
	}
	return d, true
}

// recent lists deliveries from batch from backwards.
func (h *history) recent(from uint64, limit int) []Delivery {
	var all []Delivery
	for seq, n := from, 0; seq > 0 && n < len(h.ring) && len(all) < limit; seq, n = seq-1, n+1 {
		if d, ok := h.find(seq); ok {
			all = append(all, d)
		}
	}
	return all
}

func packTime(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

func unpackTime(nanos int64) time.Time {
	if nanos == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanos)
}
