package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/internal/kind/iceberg/expiry"
	"forebay/sinks/internal/kind/iceberg/mergeplan"
	"forebay/sinks/internal/kind/iceberg/state"
)

const (
	journalFormat = 1
	// maxGroups bounds the merges of one compaction, and therefore the size of its journal.
	maxGroups = 1000
	// journaledMetadata is the number of metadata files that a journal covers.
	journaledMetadata = 16
)

// journal lists the files that a lane's compaction may create. It is written before the first of
// those files, and exists until each of them has been either committed or deleted.
type journal struct {
	Format int    `json:"format"`
	Term   uint64 `json:"term"`
	// Sequence is the table's sequence number when the compaction started. Only later snapshots can
	// reference the files.
	Sequence int64    `json:"sequence"`
	Files    []string `json:"files"`
}

// journalOf returns the location of a lane's journal. The name includes the table's UUID, because
// several tables may share a folder.
func journalOf(v *state.View, lane uint32) string {
	return fmt.Sprintf("%sforebay-compaction-%s-%d.json", v.Folder("metadata"), v.UUID, lane)
}

func (s *Sink) keepsJournal(v *state.View) bool {
	return s.settings.KeepSnapshots > 0 && s.settings.merges() && expiry.AllowsCleanup(v.Metadata)
}

// beginJournal writes the journal, and returns a function that deletes it. The caller must call
// that function after it has closed the draft. If the journal cannot be written, the compaction
// runs without one.
func (c *compaction) beginJournal(ctx context.Context, v *state.View, groups []mergeplan.Group) (end func()) {
	if !c.keepsJournal(v) || !c.compactor.hasNoJournal {
		return func() {}
	}
	j := journal{Format: journalFormat, Term: c.lane.id.Term, Sequence: v.LastSequenceNumber}
	for i, g := range groups {
		j.Files = append(j.Files, c.draft.MergedLocation(c.rule.Lane, g[0].Partition.Folder, i+1))
	}
	for number := 1; number <= journaledMetadata; number++ {
		j.Files = append(j.Files, c.draft.MetadataLocations(number)...)
	}
	// Marshal cannot fail for this type.
	text, _ := json.Marshal(j)
	location := journalOf(v, c.rule.Lane)
	c.compactor.hasNoJournal = false
	if c.table.files.Put(ctx, location, text) != nil {
		return func() {}
	}
	return func() {
		isSettled := !c.table.offers.Pending() && ctx.Err() == nil
		c.compactor.hasNoJournal = isSettled && c.table.files.Delete(ctx, location) == nil
	}
}

// removeOrphans deletes the files that an interrupted compaction of this lane has left behind.
func (s *Sink) removeOrphans(ctx context.Context, v *state.View) {
	c := &s.compactor
	if c.hasNoJournal || !s.keepsJournal(v) || time.Now().Before(c.rereadJournalAt) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxCompactTime)
	defer cancel()
	err := s.followJournal(ctx, journalOf(v, s.lane.id.Lane))
	c.hasNoJournal = err == nil
	if err != nil && !errors.Is(err, draft.ErrStale) {
		c.rereadJournalAt = time.Now().Add(mergeplan.ForgiveAfter)
		err = fmt.Errorf("failed to delete the files of an interrupted compaction: %w", err)
		s.table.expiry.Report(ctx, s.table.expiryTable(), err)
	}
}

func (s *Sink) followJournal(ctx context.Context, location string) error {
	text, err := s.table.files.Get(ctx, location)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var j journal
	// A journal that cannot be parsed was torn before any of its files was written.
	if json.Unmarshal(text, &j) == nil && j.Format == journalFormat {
		if err := s.fenceJournal(ctx, j); err != nil {
			return err
		}
		if err := expiry.DeleteUncommitted(ctx, s.table.expiryTable(), j.Files, j.Sequence); err != nil {
			return err
		}
	}
	return s.table.files.Delete(ctx, location)
}

// fenceJournal returns nil once the journal's commit can no longer be applied. It loads the table
// after the journal was read, so that a deposed leader never mistakes its successor's journal for
// an old one.
func (s *Sink) fenceJournal(ctx context.Context, j journal) error {
	v, err := s.table.load(ctx)
	if err != nil {
		return err
	}
	keepMark := func(v *state.View) (state.Change, error) {
		if s.lane.verify(v) != nil {
			return state.Change{}, draft.ErrStale
		}
		return state.Change{Owner: v.Owner, Lane: s.lane.id.Lane, Mark: v.Marks[s.lane.id.Lane]}, nil
	}
	if _, err := keepMark(v); err != nil || j.Term < s.lane.id.Term {
		return err
	}
	return s.table.fence(ctx, v, keepMark)
}
