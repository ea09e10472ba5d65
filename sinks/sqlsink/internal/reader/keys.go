package reader

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks/internal/audited"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// keyReader reads back the tables of a sink in upsert or accumulate mode. It compares each column
// outside the key as a [readback.Cell], except for the totals that the audit can compute and a rest
// column whose members are merged.
type keyReader struct {
	*tableSet
	readback.KeyedOnly
	spelling readback.Digest
	members  audited.Members
	// locates is true if each write gets a [readback.Locator], with which its row can be selected.
	locates bool
	// separatesKeys is true if keys that differ in any way need a row each, as they had in their source.
	separatesKeys bool
	// foreignOwners and handedOver are nil until the first record is evaluated.
	foreignOwners *ledger.ForeignOwners
	handedOver    map[string]bool
}

// Try implements [readback.Evaluator].
func (r *keyReader) Try(ctx context.Context, rec *record.Record, into *readback.Outcome) error {
	return r.evaluate(ctx, r, rec, into)
}

// Prefetch implements [readback.Abilities.Prefetch].
func (r *keyReader) Prefetch(ctx context.Context, records []*record.Record) error {
	return r.prefetch(ctx, r, records)
}

// withoutColumns implements [purpose]. It derives a unique key from the record's topic, partition
// and offset, because the real key cannot be known without the table. The record's row is missing
// in any case.
func (r *keyReader) withoutColumns(t *readTable, rec *record.Record, into *readback.Outcome) error {
	if r.rows.List[0].Delete {
		return nil
	}
	r.digest.Bytes(0, []byte(rec.Topic))
	r.digest.Number(0, uint64(rec.Partition))
	r.digest.Number(0, uint64(rec.Offset))
	w := readback.Write{Key: readback.Key{Digest: r.digest.Take()}, Locator: r.locatorOf(t, nil)}
	*readback.TableOf(&w) = r.idOf(t)
	into.Writes = append(into.Writes, w)
	return nil
}

// withRows implements [purpose].
func (r *keyReader) withRows(t *readTable, _ *record.Record, into *readback.Outcome) error {
	if into.Refused != nil {
		return nil
	}
	r.noteOpaque(t)
	for _, row := range r.chunk.Rows {
		t.folder.foldWrite(&row)
		w, err := r.writeOf(t, row.Values, row.Delete)
		if err != nil {
			return err
		}
		if w.Is(readback.SoftDeletes) {
			w.Cells = r.softDeleteCells(t, row.Values)
		} else if !row.Delete {
			w.Cells = r.cellsOf(t, row.Values)
			w.Members = r.membersOf(t, sqlmodel.InfoOf(&row).RestPatch)
			w.Amounts = r.amountsOf(t, row.Values)
		}
		w.Locator = r.locatorOf(t, row.Values)
		into.Writes = append(into.Writes, w)
	}
	return nil
}

func (t *readTable) reduce(values []typed.Value) error {
	for i := range values {
		if err := t.comparisons[i].reduce(&values[i]); err != nil {
			return err
		}
	}
	return nil
}

func (t *readTable) versionColumn() int {
	return slices.IndexFunc(t.Columns, func(c sqlmodel.Column) bool { return c.Version })
}

func (t *readTable) isCell(column int) bool {
	return !t.Columns[column].Key && !t.isTotal(column) && sqlmodel.MergedColumn(t.Table) != column
}

func (r *keyReader) cellsOf(t *readTable, values []typed.Value) []readback.Cell {
	cells := make([]readback.Cell, 0, len(values))
	for i, v := range values {
		if t.isCell(i) {
			cells = append(cells, r.cellOf(t, i, v))
		}
	}
	return cells
}

// softDeleteCells returns the cells of a soft delete. A cell for which the delete has no value
// keeps its stored value.
func (r *keyReader) softDeleteCells(t *readTable, values []typed.Value) (cells []readback.Cell) {
	for i, v := range values {
		if !t.isCell(i) {
			continue
		}
		cell := readback.Cell{Keeps: true, Unset: true}
		if !v.IsNil() {
			cell = readback.Cell{Digest: r.digestOf(t, i, v)}
		}
		cells = append(cells, cell)
	}
	return cells
}

func (r *keyReader) cellOf(t *readTable, column int, v typed.Value) readback.Cell {
	c := &t.Columns[column]
	if keepsStored(&v) || c.Update != "" {
		return readback.Cell{Keeps: true, Open: true, Digest: r.digestOf(t, column, typed.Value{})}
	}
	absent := v.Class == typed.Absent
	cell := readback.Cell{Unset: absent && c.KeepsAbsent}
	cell.Keeps = cell.Unset || c.Preserved || t.IgnoreDuplicates
	if v.IsNil() {
		v = typed.Value{}
		// A database may replace even an explicit NULL with a counter or the current time.
		hasDefault := sqlmodel.StoredOf(c) != nil && sqlmodel.StoredOf(c).HasDefault
		if hasDefault {
			cell.Open = absent || !sqlmodel.StoredOf(c).Nullable || t.Stored.GeneratesID(c.Name)
		}
	}
	if cell.Open {
		r.noteDefault(t, column)
	}
	cell.Digest = r.digestOf(t, column, v)
	return cell
}

func (r *keyReader) digestOf(t *readTable, column int, v typed.Value) uint64 {
	t.comparisons[column].add(&r.digest, &v)
	return r.digest.Take()
}

func (r *keyReader) membersOf(t *readTable, object []byte) []readback.Member {
	return r.members.Of(object, func(json []byte) uint64 {
		return r.digestOf(t, sqlmodel.MergedColumn(t.Table), typed.Value{Class: typed.JSON, Bytes: json})
	})
}

// keyOf returns the key of a row. The column's collation is unknown, so texts that a common
// collation treats as equal get the same Digest and differ only in their Spelling. The same applies
// to all values of a type that the server may rewrite.
func (r *keyReader) keyOf(t *readTable, values []typed.Value) readback.Key {
	r.digest.Bytes(0, []byte(t.Name))
	for i, v := range values {
		if !t.Columns[i].Key {
			continue
		}
		switch how := &t.comparisons[i]; {
		case how.opaque:
			r.spelling.Bytes(0, v.AppendText(nil))
		case v.Class == typed.Text && !how.uuid && !r.separatesKeys:
			r.digest.Bytes(0, []byte(foldWidely(v.Bytes)))
			how.add(&r.spelling, &v)
		default:
			how.add(&r.digest, &v)
		}
	}
	return readback.Key{Digest: r.digest.Take(), Spelling: r.spelling.Take()}
}

var ligatures = strings.NewReplacer("ß", "s", "ss", "s", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l", "đ", "d", "ð", "d", "ı", "i", "ς", "σ")

// foldKey returns the same text for keys that a common collation treats as equal. It ignores case,
// accents and spaces.
func foldKey(key string) string {
	return strings.Map(func(r rune) rune {
		if r == ' ' || unicode.IsMark(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFD.String(key))
}

// AreAlike reports whether a common collation treats two texts as equal.
func AreAlike(a, b string) bool { return foldKey(a) == foldKey(b) }

// foldWidely is like foldKey, but also applies the rules of MySQL's default collations.
func foldWidely(key []byte) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r > 0xFFFF, unicode.In(r, unicode.Cc, unicode.Cf):
			return -1
		case 'ァ' <= r && r <= 'ヶ':
			return r - 'ァ' + 'ぁ'
		}
		return r
	}, ligatures.Replace(foldKey(norm.NFKD.String(string(key)))))
}

// ScanKeyed reads all rows of every table that a record has named.
func (r *keyReader) ScanKeyed(ctx context.Context, each func(*readback.KeyedRow) error) error {
	for _, name := range slices.Sorted(maps.Keys(r.tables)) {
		t := r.tables[name]
		if t.Stored == nil || t.Name != name { // a table is listed under each of its spellings
			continue
		}
		if err := r.scanTable(ctx, t, "", func(values []typed.Value) error { return r.emitRow(t, values, each) }); err != nil {
			return err
		}
		if err := r.checkUnaltered(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// checkUnaltered fails if the table was altered during the audit, because newer records may then
// have been written to columns that the audit does not know.
func (r *keyReader) checkUnaltered(ctx context.Context, t *readTable) error {
	return r.access(ctx, func(db TableReader) error {
		now, err := db.Describe(ctx, t.Name)
		if err == nil && !sqlmodel.SameDefinition(t.Stored, now) {
			return fmt.Errorf("table %q was altered during the audit: run the audit again", t.Name)
		}
		return err
	})
}

// emitRow converts a stored row to the form in which it is compared, and passes it to each.
func (r *keyReader) emitRow(t *readTable, values []typed.Value, each func(*readback.KeyedRow) error) error {
	name := r.nameOf(t, values)
	row := readback.KeyedRow{Name: func() string { return name }}
	if from, named := t.originOf(values); named {
		row.Origin = &from
	}
	r.prepareRow(t, values)
	if err := t.reduce(values); err != nil {
		return err
	}
	row.Key = r.keyOf(t, values)
	*readback.TableOf(&row) = r.idOf(t)
	if i := t.versionColumn(); i >= 0 {
		row.Version, _ = t.comparisons[i].version(values[i], r.layout.Traits.Server)
	}
	for i, v := range values {
		if t.isCell(i) {
			row.Cells = append(row.Cells, r.digestOf(t, i, v))
		}
	}
	row.Totals = t.totalsOf(values)
	if sqlmodel.MergedColumn(t.Table) >= 0 {
		row.Members = r.membersOf(t, values[sqlmodel.MergedColumn(t.Table)].Bytes)
	}
	return each(&row)
}

// nameOf returns a name for a row in reports, such as orders(id=7).
func (r *keyReader) nameOf(t *readTable, values []typed.Value) string {
	var parts []string
	for i, v := range values {
		if !t.Columns[i].Key {
			continue
		}
		switch c := &t.Columns[i]; {
		case v.Class == typed.Null:
			parts = append(parts, c.Name+"=NULL")
		case v.Class == typed.Int || c.Class == typed.Int:
			parts = append(parts, c.Name+"="+string(v.AppendText(nil)))
		default:
			parts = append(parts, fmt.Sprintf("%s=%q", c.Name, v.AppendText(nil)))
		}
	}
	return t.Name + "(" + strings.Join(parts, ", ") + ")"
}
