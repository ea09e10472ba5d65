package rewind

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/upserts"
	"forebay/gateway/internal/recovery/rewind/remnant"
	"forebay/internal/readback"
	"forebay/internal/record/provenance"
)

// forecast is what the file's mapping would make of a range.
type forecast struct {
	// rows counts the rows of the records that were delivered before.
	rows int64
	// rowless counts those records that give no row.
	rowless int64
	// isUnversioned is true if some write of the range replaces any stored row of its key.
	isUnversioned bool
	// refused has those records that it refuses. firstRefused has refused records that the sink never got.
	refused, firstRefused upserts.Cases
	// tables and filled are those of a sinks.Deletion.
	tables, filled map[string][]string
	keys           upserts.Findings
	// resetsOnlyGenerated is true if the database has generated all values that keys.Reset counts.
	resetsOnlyGenerated bool
	// fields is nil if the table cannot have remnants.
	fields  *remnant.Fields
	current currentOffsets
}

// trial makes a forecast.
type trial struct {
	forecast
	local   *Local
	records *source
	table   readback.Trial
	// check is nil if keys are not followed.
	check   *upserts.Check
	spans   streamSpans
	outcome readback.Outcome
	// each is called for each record.
	each func()
}

// try runs the mapping over the range. With keys it reads all of the source, and the table.
func (l *Local) try(ctx context.Context, lanes []Answer, keys bool, each func()) (*forecast, error) {
	table, err := l.Built.Repair.Table.Trial(ctx)
	if err != nil {
		return nil, err
	}
	defer table.Close()
	t := &trial{local: l, records: l.newSource(), table: table, spans: streamSpans{}, each: each}
	defer t.records.close()
	t.tables = map[string][]string{}
	if l.mayHaveRemnants() {
		t.fields = remnant.NewFields(l.Settings.Mapping)
	}
	if keys {
		t.check = upserts.NewCheck(l.Config.Node.DataDir)
		defer t.check.Close()
	}
	for k := range lanes {
		if err := t.read(ctx, k, &lanes[k].Survey, inRange); err != nil {
			return nil, err
		}
	}
	t.filled = map[string][]string{}
	if filledColumns := readback.AbilitiesOf(table).FilledColumns; filledColumns != nil {
		t.filled = filledColumns() // before the records outside the range are tried
	}
	if keys {
		if err := t.followKeys(ctx, lanes); err != nil {
			return nil, err
		}
	}
	return &t.forecast, nil
}

// followKeys reads the table before the newest batches. So the log explains each row that a running
// sink has written.
func (t *trial) followKeys(ctx context.Context, lanes []Answer) error {
	err := t.table.ScanStored(ctx, func(row *readback.KeyedRow, unique []readback.UniqueValue) error {
		t.each()
		return t.check.AddStored(row, unique, row.Origin != nil && t.spans.has(row.Origin.Stream, row.Origin.Offset))
	})
	if err != nil {
		return err
	}
	if resetsOnlyGenerated := readback.AbilitiesOf(t.table).ResetsOnlyGenerated; resetsOnlyGenerated != nil {
		t.resetsOnlyGenerated = resetsOnlyGenerated()
	}
	for k := range lanes {
		for _, which := range []part{beforeRange, afterRange} {
			if err := t.read(ctx, k, &lanes[k].Survey, which); err != nil {
				return err
			}
		}
	}
	t.keys, err = t.check.Findings(ctx)
	t.refused.Add(t.keys.Refused.Count, t.keys.Refused.Example)
	t.refused.Add(t.keys.Rowless, "an event that omits an unchanged value, where the table has no row to read the value from")
	return err
}

func (t *trial) read(ctx context.Context, k int, s *Survey, which part) error {
	var isLetter bool
	ctx = provenance.WithLetters(t.local.Built.Delivery.WithTopics(ctx), &isLetter)
	return t.records.read(ctx, k, s, which, func(rec placed) error {
		t.each()
		if which == inRange && t.records.clock != nil {
			t.current.add(rec)
		}
		if rec.isExpired {
			return nil
		}
		isLetter = rec.Letter
		if err := t.table.Try(ctx, rec.Record, &t.outcome); err != nil {
			return err
		}
		if which == inRange {
			t.noteOrigin(rec)
			t.isUnversioned = t.isUnversioned || slices.ContainsFunc(t.outcome.Writes, func(w readback.Write) bool { return w.Version == "" && !w.Is(readback.Yields) })
		}
		if rec.role == upserts.Repeated && (t.outcome.Refused != nil || t.outcome.Rows == 0) {
			t.rowless++
		}
		if t.outcome.Refused != nil {
			return t.noteRefusal(rec)
		}
		if rec.role == upserts.Repeated {
			t.rows += int64(t.outcome.Rows)
		}
		if t.fields != nil && t.outcome.Rows > 0 {
			if err := t.fields.Note(ctx, t.outcome.Table, rec.Record); err != nil {
				return err
			}
		}
		if t.check == nil {
			return nil
		}
		return t.check.Add(t.outcome.Writes, rec.at, rec.role, "")
	})
}

func (t *trial) noteOrigin(rec placed) {
	name, stream := t.outcome.Table, t.outcome.Stream
	if name == "" {
		return
	}
	if !slices.Contains(t.tables[name], rec.Topic) {
		t.tables[name] = append(t.tables[name], strings.Clone(rec.Topic))
	}
	if t.check != nil {
		t.spans.add(stream, rec.Offset)
	}
}

func (t *trial) noteRefusal(rec placed) error {
	reason := fmt.Sprintf("%s/%d@%d: %v", rec.Topic, rec.Partition, rec.Offset, t.outcome.Refused)
	switch {
	case rec.role == upserts.Untried && !rec.Refused:
		t.firstRefused.Add(1, reason)
	case rec.role != upserts.Repeated:
	case t.check != nil && len(t.outcome.Writes) > 0 && t.local.mode() == readback.Replaces:
		return t.check.Add(t.outcome.Writes, rec.at, upserts.Failing, reason)
	default:
		t.refused.Add(1, reason)
	}
	return nil
}
