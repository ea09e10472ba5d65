package rehearsal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// These say why records were not compared.
const (
	noData   = "their table is empty or does not exist"
	replaced = "a later record has the same key"
	unpaired = "they could not be paired with stored rows"
	skipped  = "they have no row, but the connector may have skipped them"

	// These complete the sentence "they seem to differ, but …".
	unread      = "the connector may have written later records that could not be read in time: stop it, and check again"
	unknown     = "a later record may have changed their rows"
	overtaken   = "a record in another partition may have changed their rows"
	notYet      = "the connector may not have committed them to the table yet"
	keepsFirst  = "the sink leaves some stored rows unchanged"
	alsoRefused = "the connector may have skipped them, as the sink would"
	borrowed    = "the similar rows belong to later records"
)

// suspicion is a difference that another record may yet explain.
type suspicion struct {
	kind       Kind
	mismatches []mismatch
	// isCleared is true once another record explains the stored row. doubt says why one might, or is "".
	isCleared bool
	doubt     string
}

// examine compares each row with its partner.
func (r *rehearsal) examine(ctx context.Context, t *table) {
	for _, row := range t.rows {
		excuse := ""
		switch deletes := row.Flags&readback.Deletes != 0; {
		case t.IsEmpty:
			excuse = noData
		case row.isReplaced:
			excuse = replaced
		case row.Flags&readback.SoftDeletes != 0:
			excuse = "they only mark their rows as deleted"
		case row.stored == nil && (!t.IsExhaustive || !hasKey(row.RowView)):
			excuse = cmp.Or(t.Limit, unpaired)
		case row.from.view.Refused != nil && (row.stored != nil || !r.Tolerates):
			row.suspicion = &suspicion{kind: Refused}
		case row.from.view.Refused != nil: // neither program stores it
		case deletes && row.stored != nil:
			row.suspicion = &suspicion{kind: NotDeleted}
		case deletes:
		case row.stored == nil:
			row.suspicion = &suspicion{kind: Missing}
		default:
			if found := append(slices.Collect(mismatches(row.RowView, row.stored)), r.dropped(ctx, row)...); len(found) > 0 {
				row.suspicion = &suspicion{kind: Value, mismatches: found}
			}
		}
		row.from.excuse = cmp.Or(row.from.excuse, excuse)
		row.from.isCompared = row.from.isCompared || (excuse == "" && row.suspicion == nil)
	}
	for _, row := range t.rows {
		if row.suspicion != nil && t.IsMutable {
			r.consultSample(t, row)
		}
	}
}

// dropped returns the columns in which the connector has stored a field of the record, and which the sink
// would leave alone. Any other value in such a column may belong to an application.
func (r *rehearsal) dropped(ctx context.Context, row *row) (found []mismatch) {
	for _, v := range row.Values {
		switch stored := row.stored.values[v.Column]; {
		case !v.Unset || stored.Digest == 0:
		case r.fields.has(ctx, row.from.Record, stored):
			found = append(found, mismatch{readback.Value{Column: v.Column}, stored})
		default:
			r.unfilled[v.Column] = true
		}
	}
	return found
}

// consultSample asks whether another of the sampled records may be the last that has changed a row.
func (r *rehearsal) consultSample(t *table, row *row) {
	s := row.suspicion
	if s.kind == Refused {
		if r.mayHaveSkipped() && r.mayHaveEarlierWrite(t, row) {
			s.doubt = alsoRefused
		}
		return
	}
	for _, other := range t.rows {
		if other != row && !other.isReplaced && other.Key.Digest == row.Key.Digest {
			row.explainBy(other.RowView, other.from.view.Refused != nil)
		}
	}
	for _, other := range r.records {
		if other.partition() != row.from.partition() || other.Offset > row.from.Offset {
			row.noteUnknown(t, other.partition(), other.view)
		}
	}
	hasNewerVersion := row.stored != nil && row.Version != "" && row.stored.Version > row.Version
	switch {
	case row.Flags&readback.Yields != 0 || hasNewerVersion:
		s.doubt = keepsFirst
	case t.Lags && !r.hasReached(t, row):
		s.doubt = notYet
	case r.mayBeOvertaken(t, row):
		s.doubt = overtaken
	}
}

func (r *rehearsal) mayHaveEarlierWrite(t *table, of *row) bool {
	isOtherWrite := func(other *row) bool { return other.Key == of.Key && other.from.view.Refused == nil }
	return r.oldest[of.from.partition()].Offset > 0 || slices.ContainsFunc(t.rows, isOtherWrite)
}

// explainBy drops what another write of the same key explains.
func (r *row) explainBy(other *readback.RowView, isRefused bool) {
	s, deletes := r.suspicion, other.Flags&(readback.Deletes|readback.SoftDeletes) != 0
	switch {
	case isRefused:
		s.doubt = unknown
	case s.kind == Missing:
		s.isCleared = s.isCleared || deletes
	case s.kind == NotDeleted:
		s.isCleared = s.isCleared || !deletes
	case deletes: // a third record may have created the row again
		s.doubt = unknown
	default:
		s.mismatches = slices.DeleteFunc(s.mismatches, func(m mismatch) bool {
			v, has := valueOf(other, m.sink.Column)
			isWritten := (has && !v.Unset) || (!has && other.Flags&readback.Whole != 0)
			return isWritten && (v.Open || v.Digest == m.stored.Digest)
		})
		s.isCleared = len(s.mismatches) == 0
	}
}

// noteUnknown takes a record that may have followed the row's, and whose keys may be unknown.
func (r *row) noteUnknown(t *table, of partition, other readback.View) {
	hasUnknownKeys := other.Refused != nil && len(other.Rows) == 0 && of == r.from.partition()
	if (hasUnknownKeys || other.Truncates) && (other.Table == t.name || other.Table == "") {
		r.suspicion.doubt = unknown
	}
}

// hasReached reports whether a table that lags behind the offsets has received a row's record.
func (r *rehearsal) hasReached(t *table, of *row) bool {
	if of.from.Timestamp < t.Through.UnixMilli() {
		return true
	}
	isOlderVersion := false
	for _, other := range t.rows {
		if other.from.partition() != of.from.partition() || other.stored == nil || !equals(other.RowView, other.stored) {
			continue
		}
		if other.from.Offset > of.from.Offset {
			return true
		}
		isOlderVersion = isOlderVersion || other.Key == of.Key
	}
	// If the sample has all of the key's records, and the row equals none, no lag can explain it.
	return of.suspicion.kind == Value && !isOlderVersion && r.oldest[of.from.partition()].Offset == 0
}

// mayBeOvertaken reports whether a newer record with a row's key may lie before the sample of another
// partition.
func (r *rehearsal) mayBeOvertaken(t *table, of *row) bool {
	hasShorterSample := slices.ContainsFunc(t.rows, func(other *row) bool {
		oldest := r.oldest[other.from.partition()]
		return oldest.partition() != of.from.partition() && oldest.Offset > 0 && oldest.Timestamp >= of.from.Timestamp
	})
	return hasShorterSample && !t.isKeyedLikeKafka()
}

// isKeyedLikeKafka reports whether the records of one topic have one Kafka key for each key of the table,
// and vice versa. All changes of a row are then in one partition.
func (t *table) isKeyedLikeKafka() bool {
	byKafkaKey, byKey := map[string]readback.Key{}, map[readback.Key]*sampled{}
	for _, r := range t.rows {
		key, hasKey := byKafkaKey[string(r.from.Key)]
		earlier := cmp.Or(byKey[r.Key], r.from)
		isConsistent := (!hasKey || key == r.Key) && bytes.Equal(earlier.Key, r.from.Key) && earlier.Partition == r.from.Partition
		if r.from.Key == nil || r.from.Topic != t.rows[0].from.Topic || !isConsistent {
			return false
		}
		byKafkaKey[string(r.from.Key)], byKey[r.Key] = r.Key, r.from
	}
	return true
}

// maxLaterAppends bounds the later records that are read only for rows that were paired by content.
const maxLaterAppends = 2 * readback.NewestRows

var errEnough = errors.New("no more records are needed")

// consultLater asks whether the connector has written the suspected rows for records after its offsets.
func (r *rehearsal) consultLater(ctx context.Context) {
	suspects, needsAll := map[*table][]*row{}, false
	for _, t := range r.tables {
		for _, row := range t.rows {
			isPairedByContent := row.stored != nil && !hasKey(row.stored.RowView)
			if row.isSuspected() && (t.IsMutable || isPairedByContent) {
				suspects[t] = append(suspects[t], row)
				needsAll = needsAll || t.IsMutable
			}
		}
	}
	if len(suspects) == 0 {
		return
	}
	count := 0
	err := r.Later(ctx, func(rec *record.Record) error {
		view, err := r.Viewer.View(ctx, rec)
		isOpen := false
		for t, rows := range suspects {
			for _, row := range rows {
				row.consult(t, partition{rec.Topic, rec.Partition}, view)
				isOpen = isOpen || !row.suspicion.isCleared
			}
		}
		if count++; !isOpen || (count > maxLaterAppends && !needsAll) {
			return errEnough
		}
		return cmp.Or(err, context.Cause(ctx))
	})
	for t, rows := range suspects {
		for i := 0; i < len(rows) && t.IsMutable && err != nil; i++ {
			rows[i].suspicion.doubt = unread
		}
	}
}

// isSuspected reports whether a row differs, unless a later record explains it.
func (r *row) isSuspected() bool {
	s := r.suspicion
	return s != nil && s.kind != Refused && !s.isCleared && s.doubt == ""
}

// consult takes a record after the committed offsets.
func (r *row) consult(t *table, of partition, later readback.View) {
	if t.IsMutable {
		r.noteUnknown(t, of, later)
	}
	for i := 0; i < len(later.Rows) && later.Table == t.name; i++ {
		if other := &later.Rows[i]; t.IsMutable && other.Key.Digest == r.Key.Digest {
			r.explainBy(other, later.Refused != nil)
		} else if !t.IsMutable && equals(other, r.stored) {
			r.suspicion.doubt = borrowed
		}
	}
}

// judge turns the remaining suspicions into differences.
func (r *rehearsal) judge(t *table) {
	maySkip := r.Tolerates && slices.ContainsFunc(t.rows, func(row *row) bool { return row.stored != nil })
	for _, row := range t.rows {
		switch s, from := row.suspicion, row.from; {
		case s == nil:
		case s.isCleared:
			from.isCompared = true
		case s.doubt != "":
			from.excuse, from.doubtful = "they seem to differ, but "+s.doubt, r.differencesOf(t, row)
		case s.kind == Missing && maySkip:
			from.excuse = skipped
		default:
			from.isCompared = true
			from.differences = append(from.differences, r.differencesOf(t, row)...)
		}
	}
}

func (r *rehearsal) differencesOf(t *table, row *row) (all []Difference) {
	d := Difference{Kind: row.suspicion.kind, Table: t.name}
	switch d.Kind {
	case Refused:
		d.Reason = row.from.view.Refused.Error()
	case Value:
		for _, m := range row.suspicion.mismatches {
			d.Column = m.sink.Column
			d.Stored, d.Sink = r.fields.show(m)
			all = append(all, d)
		}
		return all
	}
	return []Difference{d}
}
