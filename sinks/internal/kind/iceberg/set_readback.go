package iceberg

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
)

// maxLocatedKeys bounds the keys that an audit uses to select files, across all tables.
const maxLocatedKeys = 100_000

// memberReader reads one table for an audit.
type memberReader struct {
	sink *Sink
	// stored is nil if the table does not exist or has no columns.
	stored readback.Reader
	// expects evaluates records against stored. If stored is nil, it evaluates them against the
	// table that the first record would create, and is nil until that record arrives.
	expects readback.Evaluator
	// locates is true if the evaluated writes must have locators.
	locates bool
}

func (r *memberReader) Close() { r.sink.table.close() }

func (r *memberReader) Try(ctx context.Context, rec *sinks.Record, into *readback.Outcome) error {
	if r.expects == nil {
		_, refusals, err := r.sink.rows.Write(ctx, nil, datafile.BatchOf(rec), nil)
		if len(refusals) > 0 {
			into.Refused = errors.New(refusals[0].Reason)
		}
		if !errors.Is(err, datafile.ErrOutgrown) {
			return err
		}
		if err := r.plan(ctx, rec); err != nil {
			return err
		}
	}
	return r.expects.Try(ctx, rec, into)
}

// plan derives the columns of a dropped table from a record, so that the audit can report the
// table's rows as missing.
func (r *memberReader) plan(ctx context.Context, rec *sinks.Record) error {
	want, err := r.sink.rows.Plan(ctx, nil, datafile.BatchOf(rec))
	if err != nil || want == nil {
		return r.sink.table.wrap(cmp.Or(err, datafile.ErrOutgrown))
	}
	planned, err := r.sink.readerOf(&state.View{Metadata: &catalog.Metadata{
		Schemas:      []*iceberg.Schema{want.Schema},
		Specs:        []iceberg.PartitionSpec{want.Spec},
		LastColumnID: want.LastColumnID,
	}})
	if err == nil {
		r.use(planned)
	}
	return err
}

func (r *memberReader) use(reader readback.Reader) {
	r.expects = readback.EvaluatorOf(reader)
	if useLocators := readback.AbilitiesOf(reader).UseLocators; useLocators != nil && r.locates {
		useLocators()
	}
}

// setReader reads the tables of a [TableSet] that appends.
type setReader struct {
	evaluators[*memberReader]
	// known lists the topics of each table in the ledger.
	known map[state.MemberName][]string
	// isSet is nil unless AssumeSet was called.
	isSet   func(column string) bool
	locates bool
	deliveries
}

// ReadBack implements [sinks.Auditable].
func (s *TableSet) ReadBack(ctx context.Context) (readback.Reader, error) {
	if readback.IsViewing(ctx) {
		return s.openViewer()
	}
	defer s.ledger.close()
	ledger, known, err := s.knownMembers(ctx)
	if err != nil {
		return nil, err
	}
	r := &setReader{known: known}
	r.open = r.openMember
	if err := r.begin(s, ledger); err != nil {
		return nil, err
	}
	if s.settings.Upserts() {
		return setKeyReader{r}, nil
	}
	for name, topics := range known {
		// Only a table with several topics can confuse them, and Traits must report that before any
		// record is evaluated.
		if len(topics) < 2 {
			continue
		}
		if _, err := r.partOf(ctx, name); err != nil && !datafile.IsUnfit(err) {
			return nil, err
		}
	}
	return r, nil
}

func (r *setReader) openMember(
	_ context.Context, _ state.MemberName, s *Sink, v *state.View,
) (_ *memberReader, err error) {
	m := &memberReader{sink: s, locates: r.locates}
	if v == nil || v.Shape() == nil {
		return m, nil
	}
	if m.stored, err = s.readerOf(v); err != nil {
		return nil, err
	}
	m.use(m.stored)
	r.assumeSetIn(m)
	return m, nil
}

// AssumeSet implements [readback.Abilities.AssumeSet].
func (r *setReader) AssumeSet(isSet func(column string) bool) {
	r.isSet = isSet
	for _, m := range r.parts {
		r.assumeSetIn(m)
	}
}

func (r *setReader) assumeSetIn(m *memberReader) {
	if assumeSet := readback.AbilitiesOf(m.stored).AssumeSet; assumeSet != nil && r.isSet != nil {
		assumeSet(func(column string) bool { return r.isSet(m.sink.table.name + "." + column) })
	}
}

// Traits combines the traits of all tables.
func (r *setReader) Traits() (all readback.Traits) {
	var confusions []func(a, b string) bool
	for _, name := range slices.Sorted(maps.Keys(r.parts)) {
		m := r.parts[name]
		if m.stored == nil {
			continue
		}
		one := m.stored.Traits()
		table := m.sink.table.name
		all.SetColumns = appendPrefixed(all.SetColumns, table+".", one.SetColumns)
		all.UnsetColumns = appendPrefixed(all.UnsetColumns, table+".", one.UnsetColumns)
		all.Notes = appendPrefixed(all.Notes, "Table "+table+": ", one.Notes)
		all.Unproved = state.Union(all.Unproved, one.Unproved)
		all.Untraceable = cmp.Or(all.Untraceable, one.Untraceable)
		if topics := r.known[name]; one.Confuses != nil && len(topics) > 1 {
			confusions = append(confusions, func(a, b string) bool {
				return slices.Contains(topics, a) && slices.Contains(topics, b) && one.Confuses(a, b)
			})
		}
	}
	all.Confuses = func(a, b string) bool {
		return slices.ContainsFunc(confusions, func(confuses func(a, b string) bool) bool { return confuses(a, b) })
	}
	return all
}

func appendPrefixed(dst []string, prefix string, texts []string) []string {
	for _, text := range texts {
		dst = append(dst, prefix+text)
	}
	return dst
}

func (r *setReader) Expect(ctx context.Context, rec *sinks.Record, into *readback.Expected) error {
	return readback.ExpectBy(ctx, r, rec, into)
}

func (r *setReader) Scan(ctx context.Context, scope readback.Scope, each func(readback.Row) error) error {
	return r.each(func(_ state.MemberName, m *memberReader) error {
		table := m.sink.table.name
		own := readback.Scope{Spans: map[readback.Stream]readback.Span{}}
		for stream, span := range scope.Spans {
			if stream.Table == table {
				own.Spans[stream] = span
			}
		}
		one, exists := m.stored.(*reader)
		if !exists || len(own.Spans) == 0 {
			return nil
		}
		one.deliveries = r.deliveries
		return one.Scan(ctx, own, func(row readback.Row) error {
			row.Stream.Table = table
			return each(row)
		})
	})
}

// Explain implements [readback.Abilities.Explain].
func (r *setReader) Explain(ctx context.Context, mismatch readback.Mismatch) (cause string, err error) {
	for _, m := range r.parts {
		if explain := readback.AbilitiesOf(m.stored).Explain; explain != nil {
			if cause, err = explain(ctx, mismatch); cause != "" || err != nil {
				break
			}
		}
	}
	return cause, err
}

// HasOlderRows is false, because no table records that.
func (r *setReader) HasOlderRows(context.Context) (bool, error) { return false, nil }

// DroppedTables implements [readback.Abilities.DroppedTables].
func (r *setReader) DroppedTables(ctx context.Context) ([]string, error) {
	names := slices.Sorted(maps.Keys(r.known))
	dropped := make([]string, len(names))
	err := eachTable(names, func(i int, name state.MemberName) error {
		t := r.set.openTable(name)
		_, err := t.catalog.LoadHeads(ctx)
		if errors.Is(err, catalog.ErrNoTable) {
			dropped[i] = t.name
			return nil
		}
		return err
	})
	return slices.DeleteFunc(dropped, func(name string) bool { return name == "" }), err
}

// setKeyReader reads the tables of a [TableSet] that upserts.
type setKeyReader struct{ *setReader }

func (setKeyReader) SetPlace(readback.Place) {}

func (r setKeyReader) UseLocators() { r.locates = true }

func (r setKeyReader) ScanKeyed(ctx context.Context, each func(*readback.KeyedRow) error) error {
	return r.eachStored(each, func(_ state.MemberName, one *keyReader, each func(*readback.KeyedRow) error) error {
		return one.ScanKeyed(ctx, each)
	})
}

// FindKeyed reads the files that may contain the keys. It scans a whole table if the table's keys
// exceed maxLocatedKeys.
func (r setKeyReader) FindKeyed(
	ctx context.Context, locators readback.Locators, each func(*readback.KeyedRow) error,
) error {
	located := map[string][]string{}
	scanned := map[string]bool{}
	count := 0
	err := locators(func(table string, keys []string) error {
		count += len(keys)
		if count > maxLocatedKeys {
			scanned[table] = true
		} else {
			located[table] = append(located[table], keys...)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return r.eachStored(each, func(name state.MemberName, one *keyReader, each func(*readback.KeyedRow) error) error {
		keys := located[string(name)]
		switch {
		case scanned[string(name)]:
			return one.ScanKeyed(ctx, each)
		case len(keys) == 0:
			return nil
		}
		return one.FindKeyed(ctx, func(take func(string, []string) error) error { return take("", keys) }, each)
	})
}

func (r setKeyReader) eachStored(
	each func(*readback.KeyedRow) error,
	read func(state.MemberName, *keyReader, func(*readback.KeyedRow) error) error,
) error {
	return r.each(func(name state.MemberName, m *memberReader) error {
		one, exists := m.stored.(*keyReader)
		if !exists {
			return nil
		}
		return read(name, one, func(row *readback.KeyedRow) error { return each(r.place(name, row)) })
	})
}
