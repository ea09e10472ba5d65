package sqlsink

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// oldCauses has the code for each cause in a note of version 0.6.
var oldCauses = map[string]notice.Code{
	"misfit": notice.TableMismatch, "longerKey": notice.KeyTooShort, "otherKey": notice.KeyMismatch, "keyText": notice.KeySpelling,
	"otherType": notice.ColumnType, "coarse": notice.ColumnPrecision, "rounds": notice.ValuesRounded, "narrow": notice.ColumnTooNarrow,
	"blocked": notice.AlterBlocked, "unaltered": notice.AlterFailed, "diverted": notice.ValuesDiverted,
	"resets": notice.ColumnsReset, "preserve": notice.UnknownColumn, "spelling": notice.FieldSpellings,
}

// importNotices reads the warnings that versions 0.5 and 0.6 saved in the lane's notes. It returns
// only errors that would also fail a delivery.
func (s *Sink) importNotices(ctx context.Context, tx Querier) error {
	if !s.layout.HasFields && len(s.layout.Target.Preserve) == 0 {
		return nil
	}
	texts, err := s.ledger.Notes().OldWarnings(ctx, tx)
	if transient(ctx, err) {
		return err
	}
	if err != nil {
		s.layout.Logger.Warn("failed to read the warnings that an earlier version saved in forebay_ledger", "table", s.layout.Target.Table, "reason", err)
		return nil
	}
	var notices []notice.Lasting
	for _, text := range texts {
		if n, ok := parseOldFinding(s.layout, text); ok {
			notices = append(notices, n)
		} else if n, ok := parseOldUnstored(s.layout, text); ok {
			notices = append(notices, n)
		}
	}
	slices.SortFunc(notices, longestLastingFirst)
	s.notices.Import(notices...)
	for _, n := range s.notices.Lasting(notice.ColumnType) {
		s.endPrecisionNotice(n.Subject)
	}
	return nil
}

// longestLastingFirst orders the notes about one field. Outdated ones were never deleted, and the set
// keeps only the first.
func longestLastingFirst(x, y notice.Lasting) int {
	rank := func(b basis) int {
		if b.Unaddable {
			return 2*b.Rivals + 1
		}
		return 2 * b.Rivals
	}
	return cmp.Compare(rank(basisOf(y)), rank(basisOf(x)))
}

func parseOldFinding(l *model.Layout, note string) (_ notice.Lasting, ok bool) {
	var cause, table string
	var f planning.Finding
	var b basis
	var until time.Time
	text := strings.NewReader(note)
	_, err := fmt.Fscanf(text, "warning %s %s %q %q %q", &cause, &b.Digest, &table, &f.Column, &f.Text)
	f.Code, ok = oldCauses[cause]
	if err == nil && f.Code == notice.ValuesDiverted {
		var millis int64
		_, err = fmt.Fscanf(text, " %d %d %d", &b.FirstBatch, &b.Since, &millis)
		until = time.UnixMilli(millis)
	}
	return lasting(l, f.About(table), b, until), ok && err == nil
}

func parseOldUnstored(l *model.Layout, note string) (_ notice.Lasting, ok bool) {
	var table, field string
	var b basis
	_, err := fmt.Sscanf(note, "%q %q %d %t", &table, &field, &b.Rivals, &b.Unaddable)
	return lasting(l, notice.Unstored(table, field, unstoredAdvice(l)), b, time.Time{}), err == nil
}
