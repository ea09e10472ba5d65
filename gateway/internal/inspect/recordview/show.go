package recordview

import (
	"bytes"
	"context"
	"unicode/utf8"

	"forebay/gateway/internal/inspect/recordview/decoding"
	"forebay/internal/api"
	"forebay/internal/record"
)

// headerCost is the memory that an empty header takes, in bytes.
const headerCost = 48

// viewer copies records into the response to one request.
type viewer struct {
	// decoder is nil unless the request asks for decoded records.
	decoder *decoding.Decoder
}

func (r *Reader) viewer(decode bool) viewer {
	if !decode {
		return viewer{}
	}
	return viewer{r.catalog().NewDecoder()}
}

// catalog is kept between requests, because it remembers which lookups of schemas have failed.
func (r *Reader) catalog() *decoding.Catalog {
	sinks, registries := r.node.Configured(), r.node.Registries()
	c := r.lastCatalog.Load()
	if c == nil || !c.IsFor(sinks, registries) {
		c = decoding.NewCatalog(sinks, registries)
		r.lastCatalog.Store(c)
	}
	return c
}

// Decode returns the decoded key and value of a record, such as a parked one.
func (r *Reader) Decode(ctx context.Context, rec *record.Record) *api.Decoded {
	return r.viewer(true).decode(ctx, rec, tailRecordBytes)
}

// see copies at most room bytes of a record, and as much again of its decoded key and value.
func (v viewer) see(ctx context.Context, rec *record.Record, in record.BatchID, room int) api.SeenRecord {
	seen := api.SeenRecord{Batch: in.String(), Bytes: rec.Size()}
	var part record.Record
	part, seen.Clipped = clip(rec, room)
	seen.Record = api.ShowRecord(part)
	seen.Decoded = v.decode(ctx, rec, room)
	return seen
}

// clip copies at most room bytes of a record. A long key leaves half of them to the value.
func clip(rec *record.Record, room int) (part record.Record, clipped bool) {
	head := func(data []byte, most int) []byte {
		n := min(len(data), most)
		room, clipped = room-n, clipped || n < len(data)
		return bytes.Clone(data[:n])
	}
	part = *rec
	part.Key = head(rec.Key, max(room/2, room-len(rec.Value)))
	part.Value, part.Headers = head(rec.Value, room), nil
	for _, h := range rec.Headers {
		room -= headerCost
		if room < 0 {
			return part, true
		}
		key := head(h.Key, room)
		part.Headers = append(part.Headers, record.Header{Key: key, Value: head(h.Value, room)})
	}
	return part, clipped
}

func (v viewer) decode(ctx context.Context, rec *record.Record, room int) *api.Decoded {
	if v.decoder == nil {
		return nil
	}
	decoded := &api.Decoded{Key: v.decodePart(ctx, rec, decoding.Key, room/2)}
	decoded.Value = v.decodePart(ctx, rec, decoding.Value, room-decodedSize(decoded))
	return decoded
}

func (v viewer) decodePart(ctx context.Context, rec *record.Record, part decoding.Part, room int) *api.DecodedPart {
	doc, err := v.decoder.Decode(ctx, rec, part)
	switch {
	case err != nil:
		return &api.DecodedPart{Error: record.Shorten(api.OneLine(err), maxReason)}
	case doc.JSON == nil:
		return nil
	}
	n := min(len(doc.JSON), max(room, 0))
	for n > 0 && n < len(doc.JSON) && !utf8.RuneStart(doc.JSON[n]) {
		n--
	}
	// The server removes the marks of quotes from every response. Private turns the same characters
	// within the record into JSON escapes, so that they survive.
	return &api.DecodedPart{Format: doc.Format, SchemaID: doc.SchemaID, Text: record.Private(string(doc.JSON[:n])), Clipped: n < len(doc.JSON)}
}

// decodedSize returns the bytes that the decoded parts add to a response.
func decodedSize(d *api.Decoded) (size int) {
	if d == nil {
		return 0
	}
	for _, part := range []*api.DecodedPart{d.Key, d.Value} {
		if part != nil {
			size += len(part.Text) + len(part.Error)
		}
	}
	return size
}
