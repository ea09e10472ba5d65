package state

import (
	"fmt"
	"slices"

	"forebay/internal/record"
)

// Letters reads the letters of a parcel from its entry, as their recipient gets them.
func (p Parcel) Letters(fetch Fetch) ([]Letter, error) {
	entry, err := fetch(p.Index)
	if err != nil {
		return nil, err
	}
	decoded, err := Decode(entry)
	if err != nil {
		return nil, fmt.Errorf("%w: entry %d: %w", ErrLayout, p.Index, err)
	}
	var letters []Letter
	switch e := decoded.(type) {
	case Send:
		for _, l := range e.Letters {
			l.Notes = append(l.Notes, Note{Sink: e.Sink, Seq: e.Seq, Reason: l.Reason})
			l.Notes = l.Notes[max(0, len(l.Notes)-maxNotes):]
			letters = append(letters, l.Letter)
		}
	case Redrive:
		for _, l := range e.Letters {
			letters = append(letters, l.Letter)
		}
	}
	if int64(len(letters)) != p.Records {
		return nil, fmt.Errorf("%w: entry %d contains %d letters instead of %d", ErrLayout, p.Index, len(letters), p.Records)
	}
	return letters, nil
}

// Read calls fn for each record of a parcel, with the headers of its notes. The record is valid
// only during the call. Read holds the parcel's entry and one block in memory. An error of fetch
// or fn ends the read and is returned unchanged.
func (p Parcel) Read(fetch Fetch, dec *record.Decoder, lane uint32, fn func(*record.Record) error) error {
	letters, err := p.Letters(fetch)
	if err != nil {
		return err
	}
	for len(letters) > 0 {
		n := 1 // neighbours in one block share its decoding
		for n < len(letters) && slices.Equal(letters[n].Indexes, letters[0].Indexes) {
			n++
		}
		if err := readLetters(letters[:n], fetch, dec, lane, fn); err != nil {
			return err
		}
		letters = letters[n:]
	}
	return nil
}

// readLetters reads letters whose records lie in one block, in the order of that block.
func readLetters(letters []Letter, fetch Fetch, dec *record.Decoder, lane uint32, fn func(*record.Record) error) error {
	first := &letters[0]
	block, err := first.block(fetch, first.CopyOf != 0)
	if err != nil {
		return err
	}
	if len(first.Indexes) > 1 { // the block was joined, and so is not the memory of fetch
		defer record.Recycle(block)
	}
	wanted := make(map[record.RecordID][]Note, len(letters))
	for i := range letters {
		wanted[letters[i].RecordID] = letters[i].Notes
	}
	if err := dec.Open(block, nil); err != nil {
		return fmt.Errorf("%w: entries %d: %w", ErrLayout, first.Indexes, err)
	}
	var rec record.Record
	for len(wanted) > 0 {
		more, err := dec.Next(&rec)
		if err != nil {
			return fmt.Errorf("%w: entries %d: %w", ErrLayout, first.Indexes, err)
		}
		if !more {
			return fmt.Errorf("%w: entries %d are missing the records of %d letters", ErrLayout, first.Indexes, len(wanted))
		}
		id := record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}
		notes, ok := wanted[id]
		if !ok {
			continue
		}
		delete(wanted, id)
		rec.Headers = AppendNotes(rec.Headers, lane, notes)
		if err := fn(&rec); err != nil {
			return err
		}
	}
	return nil
}

// AppendNotes appends the headers of a dead letter.
func AppendNotes(headers []record.Header, lane uint32, notes []Note) []record.Header {
	for _, n := range notes {
		headers = append(headers,
			record.Header{Key: []byte(record.HeaderErrorSink), Value: []byte(n.Sink)},
			record.Header{Key: []byte(record.HeaderErrorReason), Value: []byte(record.Reveal(n.Reason))},
			record.Header{Key: []byte(record.HeaderErrorBatch), Value: []byte(record.BatchID{Lane: lane, Seq: n.Seq}.String())},
		)
	}
	return headers
}

// Bounds returns the first and the last entry that a batch needs, including those of its letters.
func (l Layout) Bounds() (first, last uint64) {
	first, last = l.FirstIndex, l.LastIndex
	if len(l.Early) > 0 {
		first = min(first, l.Early[0])
	}
	for _, p := range l.Parcels {
		first, last = min(first, p.First), max(last, p.Index)
	}
	return first, last
}
