package opensearch

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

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
	// place is that of the next record.
	place   readback.Place
	largest int
	// otherIDs is true once a document was found that has the ids of the other setting.
	otherIDs bool
	// locates is true if writes get locators.
	locates bool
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
	encoder.schemaless.use(func(index string) *indexMapping { return r.targets[index].mapping })
	if readback.IsViewing(ctx) {
		return readback.ReaderOf(&viewer{reader: r}, r.Close), nil
	}
	if len(k.index) > 1 {
		r.notes.Add("Only the indexes that these records currently map to were read.")
	} else if _, err := r.targetOf(ctx, k.settings.Index); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *reader) Close() { r.searcher.client.Close() }

// Abilities implements [readback.Capable].
func (r *reader) Abilities() readback.Abilities {
	return readback.Abilities{
		Keyed:       r,
		UseLocators: r.UseLocators,
		FindKeyed:   r.FindKeyed,
		Explain:     r.Explain,
	}
}

func (r *reader) Traits() readback.Traits { return r.notes.Traits() }

// targetOf asks the server at the first use of a name.
func (r *reader) targetOf(ctx context.Context, name string) (*target, error) {
	if t := r.targets[name]; t != nil {
		return t, nil
	}
	if len(r.targets) == maxTargets {
		return nil, fmt.Errorf("the records map to more than %d indexes; use --since to audit fewer batches", maxTargets)
	}
	t, err := r.searcher.resolve(ctx, name, r.settings)
	if err != nil {
		return nil, err
	}
	for index := range t.indexes {
		if other, taken := r.nameOf[index]; taken {
			return nil, fmt.Errorf("%s and %s resolve to the same index, and its documents do not record which name they were written to", other, name)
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

// SetPlace implements [readback.KeyedReader]. Ids and versions can derive from the place.
func (r *reader) SetPlace(at readback.Place) { r.place = at }

// Try implements [readback.Evaluator].
func (r *reader) Try(ctx context.Context, rec *sinks.Record, into *readback.Outcome) error {
	r.places.add(rec.Topic, r.place)
	refused, err := sinks.ApplyAll(ctx, r.mapper, rec, &r.rows)
	into.Reset()
	into.Refused = refused
	into.Stream = readback.Stream{Topic: rec.Topic, Partition: rec.Partition}
	if len(r.rows.List) > 0 {
		err = r.tryRow(ctx, &r.rows.List[0], r.place, into)
	}
	looksForDocument := len(into.Writes) == 0 && r.settings.namesOrigins() && r.places.known()
	if looksForDocument && !r.places.addUnwritten(rec, r.place) {
		r.notes.Uncompared("Only the first %d filtered records were checked for documents that should not exist.", maxUnwritten)
	}
	return err
}

func (r *reader) tryRow(ctx context.Context, row *sinks.Row, at readback.Place, into *readback.Outcome) error {
	index, refused := r.indexOf(row)
	if refused != nil {
		into.Refused = refused
		return nil
	}
	t, err := r.targetOf(ctx, index)
	if err != nil {
		return err
	}
	id, refused := r.encode(row, at)
	if refused != nil {
		into.Refused = refused
		return nil
	}
	change := readback.Write{Key: r.keyOf(t, id), Locator: r.locatorOf(t, id, at)}
	if row.Delete {
		change.Flags = readback.DeleteFlag(r.settings.SoftDelete != "")
	}
	if !row.Delete && r.settings.Absent != keep {
		change.Flags = readback.Whole
	}
	if r.comparesVersions() {
		change.Version = readback.VersionOf(r.versionOf(row.Record, at.Slot))
	}
	if !row.Delete {
		r.largest = max(r.largest, len(r.source))
		var digest uint64
		digest, change.Members, err = r.digestsOf(t, r.source)
		change.Cells = []readback.Cell{{Digest: digest}}
	}
	if r.settings.SoftDelete != "" {
		r.expectFlag(t, &change)
	}
	into.Rows = 1
	into.Writes = append(into.Writes, change)
	return err
}

// comparesVersions is false for partial updates, whose versions only count the writes.
func (r *reader) comparesVersions() bool {
	return r.settings.keyed() && !r.settings.merges() && (r.settings.Order != byLog || r.places.known())
}

// encode leaves the document in source.
func (r *reader) encode(row *sinks.Row, at readback.Place) (id []byte, refused error) {
	if !row.Delete {
		if r.source, refused = r.appendDocument(r.source[:0], row); refused != nil {
			return nil, refused
		}
	}
	if r.settings.Routing != "" {
		if _, refused = r.routingOf(row); refused != nil {
			return nil, refused
		}
	}
	if !r.settings.keyed() && !r.places.known() {
		return appendOffset(nil, row.Record), nil
	}
	*r.id = sinks.Identity{LogID: at.LogID, Lane: at.Lane}
	return r.idOf(row, at.Slot, false)
}

// digestsOf returns the digest of a whole document or, for partial updates, one for each field.
// whole is the same for all documents whose values are not compared as a whole.
func (r *reader) digestsOf(t *target, source []byte) (whole uint64, fields []readback.Member, err error) {
	switch {
	case t.opaque != "":
		return 0, nil, nil
	case !r.settings.merges() && len(t.vectors) == 0:
		return r.digester.of(source), nil, nil
	}
	var doc members
	if err := json.Unmarshal(source, &doc); err != nil {
		return 0, nil, fmt.Errorf("decoding a document: %w", err)
	}
	t.removeVectors(doc)
	if r.settings.SoftDelete != "" { // the flag has a cell of its own
		delete(doc, r.settings.SoftDelete)
	}
	if r.settings.Absent != keep {
		return r.digester.of(doc.appendLine(nil)), nil, nil
	}
	for name, value := range doc {
		fields = append(fields, readback.Member{Name: xxhash.Sum64String(name), Digest: r.digester.of(value)})
	}
	return 0, fields, nil
}

// ScanKeyed reads each index whole, because ids cannot be searched by a prefix.
func (r *reader) ScanKeyed(ctx context.Context, each func(*readback.KeyedRow) error) error {
	for _, name := range slices.Sorted(maps.Keys(r.targets)) {
		if err := r.scan(ctx, r.targets[name], nil, each); err != nil {
			return err
		}
	}
	return nil
}

// scan reads the documents with some ids, or all.
func (r *reader) scan(ctx context.Context, t *target, ids []string, each func(*readback.KeyedRow) error) error {
	if len(t.indexes) == 0 {
		r.notes.Add("Index %s does not exist. If it was deleted on purpose, use --since to audit only later batches.", t.name)
	}
	if t.opaque != "" {
		r.notes.Uncompared("Only the IDs of the documents in %s were compared, because %s.", t.name, t.opaque)
	} else if len(t.vectors) > 0 {
		r.notes.Uncompared("In %s, these fields were not compared, because _source omits their vectors: %s.", t.name, strings.Join(t.vectors, ", "))
	}
	for index, info := range t.indexes {
		q := query{
			index: index, pageSize: min(1+pageBytes/(1+r.largest), maxPageSize),
			withSource: t.opaque == "", primaries: info.Settings.Replication == "SEGMENT", ids: ids,
		}
		if !t.isRefreshed {
			if err := r.searcher.refresh(ctx, index); err != nil {
				return fmt.Errorf("reading index %s: %w", index, err)
			}
		}
		if err := r.searcher.scroll(ctx, q, func(d *document) error { return r.found(t, d, each) }); err != nil {
			return fmt.Errorf("reading index %s: %w", index, err)
		}
	}
	t.isRefreshed = true
	return nil
}

// Explain implements [readback.Abilities.Explain].
func (r *reader) Explain(_ context.Context, m readback.Mismatch) (string, error) {
	if m.Absent > 0 && r.otherIDs {
		return "some documents were written with a different ids setting; use --since to audit only later batches", nil
	}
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
	switch {
	case r.settings.keyed():
		row.Key = r.keyOf(t, []byte(d.ID))
		row.Version = r.storedVersion(d)
	case !r.places.known():
		rec, named := parseID(d.ID).record()
		if !named {
			return nil
		}
		row.Key = r.keyOf(t, appendOffset(nil, &rec))
		row.Origin = &readback.Origin{Stream: readback.Stream{Topic: rec.Topic, Partition: rec.Partition}, Offset: rec.Offset}
	default:
		id := parseID(d.ID)
		if !r.places.has(id) {
			return nil
		}
		if id.naming != r.settings.IDs {
			r.otherIDs = true
			return nil
		}
		row.Key = r.keyOf(t, []byte(id.plain))
		row.Batch = r.places.batchOf(id)
	}
	digest, fields, err := r.digestsOf(t, d.Source)
	if err != nil {
		return err
	}
	row.Cells, row.Members = []uint64{digest}, fields
	if r.settings.SoftDelete != "" {
		row.Cells = append(row.Cells, r.storedFlag(d.Source))
	}
	return each(&row)
}

// storedVersion is none for a document that an audited batch has written. Another program's edit
// adds 1 to the version, which must not pass for a record from outside the audit.
func (r *reader) storedVersion(d *document) readback.Version {
	if !r.comparesVersions() || (r.settings.Order == byLog && r.places.cuts[d.Version/versionsPerCut]) {
		return ""
	}
	return readback.VersionOf(d.Version)
}
