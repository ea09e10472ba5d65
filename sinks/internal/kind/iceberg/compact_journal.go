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
	// maxGroups bounds the merges of one compaction, and so the size of its journal.
	maxGroups = 1000
	// journaledMetadata is how many metadata files of a crashed compaction are looked for.
	journaledMetadata = 16
)

// journal names the files that a lane's compaction may create. It exists from before the first of them
// until each is either committed or deleted.
type journal struct {
	Format int    `json:"format"`
	Term   uint64 `json:"term"`
	// Sequence is the table's at the start, so only later snapshots can have the files.
	Sequence int64    `json:"sequence"`
	Files    []string `json:"files"`
}

// journalOf has the table's UUID, because several tables may share a folder.
func journalOf(v *state.View, lane uint32) string {
	return fmt.Sprintf("%sforebay-compaction-%s-%d.json", v.Folder("metadata"), v.UUID, lane)
}

func (s *Sink) keepsJournal(v *state.View) bool {
	return s.settings.KeepSnapshots > 0 && s.settings.merges() && expiry.AllowsCleanup(v.Metadata)
}

// beginJournal returns the function that ends the journal, after the draft has been closed. A compaction
// also runs without a journal.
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
	text, _ := json.Marshal(j) // cannot fail for this type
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

// removeOrphans deletes what an interrupted compaction of this lane has left.
func (s *Sink) removeOrphans(ctx context.Context, v *state.View) {
	c := &s.compactor
	if c.hasNoJournal || !s.keepsJournal(v) || time.Now().Before(c.rereadJournalAt) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxCompactTime)
	defer cancel()
	err := s.followJournal(ctx, journalOf(v, s.lane.id.Lane))
	if c.hasNoJournal = err == nil; err != nil && !errors.Is(err, draft.ErrStale) {
		c.rereadJournalAt = time.Now().Add(mergeplan.ForgiveAfter)
		s.table.expiry.Report(ctx, s.table.expiryTable(), fmt.Errorf("failed to delete the files of an interrupted compaction: %w", err))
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
	if json.Unmarshal(text, &j) == nil && j.Format == journalFormat { // a torn journal has no files yet
		if err := s.fenceJournal(ctx, j); err != nil {
			return err
		}
		if err := expiry.DeleteUncommitted(ctx, s.table.expiryTable(), j.Files, j.Sequence); err != nil {
			return err
		}
	}
	return s.table.files.Delete(ctx, location)
}

// fenceJournal returns nil once the journal's commit can no longer be applied. The table is loaded after the
// journal was read, so a deposed leader never takes its successor's journal for an old one.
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
