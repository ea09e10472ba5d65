package opensearch

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/audited"
)

const (
	// maxTargets bounds the names of indexes in one audit.
	maxTargets = 10_000
	// A page of a search has about pageBytes, going by the largest audited document.
	pageBytes   = 4 << 20
	maxPageSize = 1000
)

// reader compares documents by their ids. Without key, each record has an id of its own.
type reader struct {
	readback.KeyedOnly
	*encoder
	searcher searcher
	mapper   sinks.Mapper
	// targets has the names that records go to, and nameOf that of each concrete index.
	targets map[string]*target
	nameOf  map[string]string
	places  places
	largest int
	notes   audited.Notes

	rows     sinks.Rows
	source   []byte
	digester digester
	digest   readback.Digest
}

// ReadBack implements [sinks.Auditable].
func (k *sink) ReadBack(ctx context.Context) (readback.Reader, error) {
	defer k.client.Close()
	encoder, err := newEncoder(k.settings, k.mapper)
	if err != nil {
		return nil, err
	}
	encoder.id = new(sinks.Identity)
	r := &reader{
		encoder: encoder, searcher: searcher{k.client}, mapper: k.mapper, rows: encoder.newRows(k.mapper),
		targets: map[string]*target{}, nameOf: map[string]string{}, places: newPlaces(),
	}
	if len(k.index) > 1 {
		r.notes.Add("Only the indexes that these records name today were read.")
	} else if _, err := r.targetOf(ctx, k.settings.Index); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *reader) Close() { r.searcher.client.Close() }

func (r *reader) Traits() readback.Traits { return r.notes.Traits() }

// targetOf asks the server at the first use of a name.
func (r *reader) targetOf(ctx context.Context, name string) (*target, error) {
	if t := r.targets[name]; t != nil {
		return t, nil
	}
	if len(r.targets) == maxTargets {
		return nil, fmt.Errorf("its records go to more than %d indexes: audit fewer batches with --since", maxTargets)
	}
	t, err := r.searcher.resolve(ctx, name, r.settings)
	if err != nil {
		return nil, err
	}
	for index := range t.indexes {
		if other, taken := r.nameOf[index]; taken {
			return nil, fmt.Errorf("%s and %s lead to the same index, whose documents do not tell under which name they came", other, name)
		}
		r.nameOf[index] = name
	}
	r.targets[name] = &t
	return &t, nil
}

func (r *reader) keyOf(t *target, id []byte) readback.Key {
	r.digest.Bytes(0, []byte(t.name))
	r.digest.Bytes(0, id)
	return readback.Key{Digest: r.digest.Take()}
}

func (r *reader) ExpectKeyed(ctx context.Context, rec *sinks.Record, at readback.Place, into *readback.Changes) error {
	r.places.add(rec.Topic, at)
	refused, err := sinks.ApplyAll(ctx, r.mapper, rec, &r.rows)
	*into = readback.Changes{List: into.List[:0], Refused: refused != nil}
	if len(r.rows.List) == 0 {
		return err
	}
	row := &r.rows.List[0]
	index, id, refused := r.encode(row, at)
	if into.Refused = refused != nil; into.Refused {
		return nil
	}
	t, err := r.targetOf(ctx, index)
	if err != nil {
		return err
	}
	change := readback.Change{Key: r.keyOf(t, id), Delete: row.Delete}
	if r.settings.keyed() {
		change.Version = readback.VersionOf(r.versionOf(rec, at.Slot))
	}
	if !row.Delete {
		r.largest = max(r.largest, len(r.source))
		change.Cells = []readback.Cell{{Digest: r.digestOf(t, r.source)}}
	}
	into.List = append(into.List, change)
	return nil
}

// encode leaves the document in source.
func (r *reader) encode(row *sinks.Row, at readback.Place) (index string, id []byte, refused error) {
	if !row.Delete {
		if r.source, refused = r.appendDocument(r.source[:0], row); refused != nil {
			return "", nil, refused
		}
	}
	if index, refused = r.indexOf(row); refused != nil {
		return "", nil, refused
	}
	if r.settings.keyed() {
		id, refused = r.keyID(row)
		return index, id, refused
	}
	*r.id = sinks.Identity{LogID: at.LogID, Lane: at.Lane}
	return index, r.placeID(row.Record, at.Slot, false), nil
}

// digestOf is the same for all documents whose values cannot be compared.
func (r *reader) digestOf(t *target, source []byte) uint64 {
	if t.opaque != "" {
		return 0
	}
	return r.digester.of(source)
}

// ScanKeyed reads each index whole, because ids cannot be searched by a prefix.
func (r *reader) ScanKeyed(ctx context.Context, each func(*readback.KeyedRow) error) error {
	for _, name := range slices.Sorted(maps.Keys(r.targets)) {
		if err := r.scan(ctx, r.targets[name], each); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) scan(ctx context.Context, t *target, each func(*readback.KeyedRow) error) error {
	if len(t.indexes) == 0 {
		r.notes.Add("There is no index %s. If it was deleted on purpose, audit later batches with --since.", t.name)
	}
	if t.opaque != "" {
		r.notes.Uncompared("Of the documents in %s only the ids were compared, because %s.", t.name, t.opaque)
	}
	for index, info := range t.indexes {
		q := query{
			index: index, pageSize: min(1+pageBytes/(1+r.largest), maxPageSize),
			withSource: t.opaque == "", primaries: info.Settings.Replication == "SEGMENT",
		}
		if err := r.searcher.scroll(ctx, q, func(d *document) error { return r.found(t, d, each) }); err != nil {
			return fmt.Errorf("reading the index %s: %w", index, err)
		}
	}
	return nil
}

// Explain implements [readback.Explainer].
func (r *reader) Explain(_ context.Context, m readback.Mismatch) (string, error) {
	for _, t := range r.targets {
		if m.Absent > 0 && t.mayLack != "" {
			return t.mayLack, nil
		}
	}
	return "", nil
}

// found passes a document on, unless its id shows that it is another's.
func (r *reader) found(t *target, d *document, each func(*readback.KeyedRow) error) error {
	row := readback.KeyedRow{Name: func() string { return t.name + "/" + d.ID }}
	if r.settings.keyed() {
		row.Key = r.keyOf(t, []byte(d.ID))
		row.Version = r.storedVersion(d)
	} else {
		id, batch, ours := r.places.parse(d.ID)
		if !ours {
			return nil
		}
		row.Key = r.keyOf(t, []byte(id))
		row.Batch = batch
	}
	row.Cells = []uint64{r.digestOf(t, d.Source)}
	return each(&row)
}

// storedVersion is none for a document that an audited batch has written. Another program's edit
// adds 1 to the version, which must not pass for a record from outside the audit.
func (r *reader) storedVersion(d *document) readback.Version {
	if r.settings.Order == byLog && r.places.cuts[d.Version/versionsPerCut] {
		return ""
	}
	return readback.VersionOf(d.Version)
}
