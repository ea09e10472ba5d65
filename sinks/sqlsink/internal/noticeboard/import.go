package noticeboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// oldCauses maps each cause in a note that version 0.6 saved to its notice code.
var oldCauses = map[string]notice.Code{
	"misfit": notice.TableMismatch, "longerKey": notice.KeyTooShort, "otherKey": notice.KeyMismatch, "keyText": notice.KeySpelling,
	"otherType": notice.ColumnType, "coarse": notice.ColumnPrecision, "rounds": notice.ValuesRounded, "narrow": notice.ColumnTooNarrow,
	"blocked": notice.AlterBlocked, "unaltered": notice.AlterFailed, "diverted": notice.ValuesDiverted,
	"resets": notice.ColumnsReset, "preserve": notice.UnknownColumn, "spelling": notice.FieldSpellings,
}

// Import adds the warnings that versions 0.5 and 0.6 saved, and skips the texts that it cannot parse.
func (b *Board) Import(texts []string) {
	var notices []notice.Lasting
	for _, text := range texts {
		if n, ok := parseOldFinding(b.layout, text); ok {
			notices = append(notices, n)
		} else if n, ok := parseOldUnstored(b.layout, text); ok {
			notices = append(notices, n)
		}
	}
	slices.SortFunc(notices, longestLastingFirst)
	b.set.Import(notices...)
	for _, n := range b.set.Lasting(notice.ColumnType) {
		b.endPrecisionNotice(n.Subject)
	}
}

// longestLastingFirst orders the notes about one field so that the one which stays valid longest
// comes first. Earlier versions never deleted outdated notes, and the set keeps only the first.
func longestLastingFirst(x, y notice.Lasting) int {
	rank := func(b basis) int {
		if b.Unaddable {
			return 2*b.Rivals + 1
		}
		return 2 * b.Rivals
	}
	return cmp.Compare(rank(basisOf(y)), rank(basisOf(x)))
}

func parseOldFinding(l *sqlmodel.Layout, note string) (_ notice.Lasting, ok bool) {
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

func parseOldUnstored(l *sqlmodel.Layout, note string) (_ notice.Lasting, ok bool) {
	var table, field string
	var b basis
	_, err := fmt.Sscanf(note, "%q %q %d %t", &table, &field, &b.Rivals, &b.Unaddable)
	return lasting(l, notice.Unstored(table, field, unstoredAdvice(l)), b, time.Time{}), err == nil
}
