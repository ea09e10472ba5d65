package sqlsink

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/record"
)

// A finding's note begins with a word. Version 0.5 expects a quote there, and so skips the note.
const (
	findingFormat = "warning %s %s %+q %+q %+q"
	findingScan   = "warning %s %s %q %q %q"
	// diversionFormat follows the note of a finding of causeDiverted.
	diversionFormat = " %d %d %d"
)

// maxNoteText keeps a note within a TEXT column of MySQL, even if every character is escaped.
const maxNoteText = 4096

func (f *finding) note() string {
	note := fmt.Sprintf(findingFormat, f.cause, f.basis, f.table, f.column, record.Shorten(f.text, maxNoteText))
	if f.cause == causeDiverted {
		note += fmt.Sprintf(diversionFormat, f.firstBatch, f.since, f.until)
	}
	return note
}

func parseFinding(note string) (f finding, ok bool) {
	text := strings.NewReader(note)
	_, err := fmt.Fscanf(text, findingScan, &f.cause, &f.basis, &f.table, &f.column, &f.text)
	if err == nil && f.cause == causeDiverted {
		_, err = fmt.Fscanf(text, diversionFormat, &f.firstBatch, &f.since, &f.until)
	}
	f.restored = true
	return f, err == nil
}

// seq is the same for a finding and for one that replaces it.
func (f *finding) seq() uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q %q", f.cause, f.table, f.column))
	return seqFindings + binary.BigEndian.Uint64(sum[:])>>3
}

// noteChanges turns the saved findings into those of one revision. All notes are keyed by seq.
type noteChanges struct {
	revision      int
	before, after map[uint64]string
}

// unsaved returns nil if the ledger is up to date.
func (n *tableNotices) unsaved() *noteChanges {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.revision == n.savedRevision {
		return nil
	}
	changes := &noteChanges{revision: n.revision, before: n.saved, after: map[uint64]string{}}
	for _, notice := range n.notices {
		for _, f := range notice.findings {
			changes.after[f.seq()] = f.note()
		}
	}
	return changes
}

// markSaved follows the commit of changes, which may be nil.
func (n *tableNotices) markSaved(changes *noteChanges) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if changes != nil && changes.revision > n.savedRevision {
		n.saved, n.savedRevision = changes.after, changes.revision
	}
}

// setSaved records which findings were read from the ledger. The next commit writes the difference.
func (n *tableNotices) setSaved(findings []finding) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.saved = map[uint64]string{}
	for _, f := range findings {
		n.saved[f.seq()] = f.note()
	}
	n.savedRevision = n.revision
	n.revision++
}

// replaceAll discards the notices, and groups the findings into new ones.
func (n *tableNotices) replaceAll(findings []finding) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.notices, n.overflowed = nil, false
	for _, f := range findings {
		if notice := n.noticeFor(&f); notice != nil {
			notice.findings = append(notice.findings, f)
		}
	}
	for _, notice := range n.notices {
		slices.SortFunc(notice.findings, byColumn)
	}
}

// saveFindings applies changes, which may be nil. The transaction has locked the lane's row.
// Applying them twice is harmless, so a commit with an unknown outcome can be repeated.
func (lg *ledger) saveFindings(ctx context.Context, tx Querier, changes *noteChanges) error {
	if changes == nil {
		return nil
	}
	notes := lg.notesOf(lg.id.Lane)
	for _, seq := range slices.Sorted(maps.Keys(changes.before)) {
		if changes.after[seq] != "" {
			continue
		}
		if err := notes.deleteRow(ctx, tx, seq); err != nil {
			return err
		}
	}
	for _, seq := range slices.Sorted(maps.Keys(changes.after)) {
		if changes.after[seq] == changes.before[seq] {
			continue
		}
		notes.id.Sink = changes.after[seq]
		if err := notes.replaceRow(ctx, tx, seq); err != nil {
			return err
		}
	}
	return nil
}

// restoreFindings warns of those saved findings whose cause has not been fixed since.
func (s *Sink) restoreFindings(ctx context.Context, conn Conn, saved []finding) error {
	s.notices.replaceAll(saved)
	s.notices.setSaved(saved)
	if len(saved) == 0 {
		return nil
	}
	err := conn.Step(ctx, "", func(ctx context.Context, tx Tx) error { return s.refreshOldest(ctx, tx, maxTableNotices) })
	if err != nil {
		return err
	}
	for _, notice := range s.notices.oldest(maxTableNotices) {
		s.logWarnings(notice.table, notice.texts())
	}
	return nil
}
