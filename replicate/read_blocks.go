package replicate

import (
	"fmt"

	"forebay/internal/base/ringcache"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// readCache is what the sinks of one term share, by the indexes of committed entries. The zero
// value shares nothing.
type readCache struct {
	bodies *record.BodyCache
	// summaries has the start of each entry, which tells whether a sink must read the rest.
	summaries *ringcache.Cache
}

func newReadCache(size int) readCache {
	if size <= 0 {
		return readCache{}
	}
	summaries := size / 16
	return readCache{bodies: record.NewBodyCache(size - summaries), summaries: ringcache.New(summaries)}
}

// blockReader passes the wanted records of some blocks to fn.
type blockReader struct {
	readCache
	lane    *Lane
	entries state.Fetch
	want    func(topic string) bool
	fn      func(*record.Record) error
	// interrupted is the check that entries makes. Only a reader with a cache has it.
	interrupted func() error
	// open is true before the cut, which alone decides whether a part belongs to the batch.
	open bool
	// soFar counts all records, wanted or not.
	soFar record.ReadSoFar

	index   uint64 // of the entry that was fetched last
	summary []byte
}

// fetch is a [state.Fetch]. It returns nil for an entry that it has handled itself: one that has no
// wanted records, or whose records it has streamed from the cache.
func (r *blockReader) fetch(index uint64) ([]byte, error) {
	r.index = index
	entry, err := r.fetchUnlessCached(index)
	if err == nil && r.skipsPart(entry) {
		return nil, nil
	}
	return entry, err
}

// skipsPart is true for a part of a block without wanted records, which is not worth the memory to
// join it. The block is counted at its last part.
func (r *blockReader) skipsPart(entry []byte) bool {
	isPart := len(entry) > 0 && entry[0] == record.TagPart
	if !isPart || r.open || r.want == nil {
		return false
	}
	sum, err := record.ParseSummary(entry)
	if err != nil || r.wanted(sum.Spans) > 0 {
		return false
	}
	if sum.Part == sum.Parts-1 {
		r.count(&sum)
	}
	return true
}

func (r *blockReader) fetchUnlessCached(index uint64) ([]byte, error) {
	if r.summaries == nil {
		return r.entries(index)
	}
	known := r.summaries.View(index, func(summary []byte) { r.summary = append(r.summary[:0], summary...) })
	if known {
		if done, err := r.streamCached(); done || err != nil {
			return nil, err
		}
	}
	entry, err := r.entries(index)
	if err == nil && !known {
		r.summaries.Put(index, summaryOf(entry))
	}
	return entry, err
}

// noRecords is the summary of an entry that is neither a block nor a part.
const noRecords = "\x00"

// summaryOf returns nil for an entry that every reader must see: a part, or a damaged block.
func summaryOf(entry []byte) []byte {
	if len(entry) == 0 || (entry[0] != record.TagBlock && entry[0] != record.TagPart) {
		return []byte(noRecords)
	}
	length, err := record.SummaryLength(entry)
	if err != nil || entry[0] == record.TagPart {
		return nil
	}
	return entry[:length]
}

// skips counts an entry and returns true, if it has no wanted records.
func (r *blockReader) skips(summary []byte) bool {
	if string(summary) == noRecords {
		return true
	}
	sum, err := r.bodies.Summary(r.index, summary)
	if err != nil || r.wanted(sum.Spans) > 0 {
		return false
	}
	r.count(&sum)
	return true
}

// streamCached streams the entry of r.summary. It returns false if that entry must be read from the log.
func (r *blockReader) streamCached() (done bool, _ error) {
	if err := r.interrupted(); err != nil || r.skips(r.summary) {
		return true, err
	}
	dec := r.lane.decoders.Get().(*record.Decoder)
	defer r.lane.decoders.Put(dec)
	defer dec.Close()
	if !r.bodies.OpenCached(dec, r.index, r.summary, r.want) {
		return false, nil
	}
	return true, r.streamOpened(dec)
}

func (r *blockReader) count(sum *record.Summary) {
	r.soFar.Records += sum.Records
	r.soFar.Bytes += sum.Bytes
}

func (r *blockReader) wanted(spans []record.Span) (records int64) {
	for i := range spans {
		if r.want == nil || r.want(spans[i].Topic) {
			records += spans[i].Records
		}
	}
	return records
}

// stream takes the block that ends with the last fetched entry.
func (r *blockReader) stream(block []byte) error {
	dec := r.lane.decoders.Get().(*record.Decoder)
	defer r.lane.decoders.Put(dec)
	defer dec.Close()
	if err := r.bodies.Open(dec, r.index, block, r.want); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return r.streamOpened(dec)
}

// streamOpened checks the number of records against the block's summary.
func (r *blockReader) streamOpened(dec *record.Decoder) error {
	sum := dec.Summary()
	r.count(sum)
	var rec record.Record
	var seen int64
	for {
		more, err := dec.Next(&rec)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		if !more {
			break
		}
		seen++
		if err := r.fn(&rec); err != nil {
			return err
		}
	}
	if expected := r.wanted(sum.Spans); seen != expected {
		return fmt.Errorf("%w: a block declares %d records but contains %d", ErrDamaged, expected, seen)
	}
	return nil
}

// decode passes the wanted records of one block to fn.
func (l *Lane) decode(block []byte, want func(string) bool, fn func(*record.Record) error) error {
	r := blockReader{lane: l, want: want, fn: fn}
	return r.stream(block)
}
