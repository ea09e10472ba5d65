package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/internal/kind/iceberg/datafile/output"
	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/internal/kind/iceberg/mergeplan"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
)

const (
	// maxCompactTime bounds how long a compaction delays the next delivery.
	maxCompactTime = time.Minute
	// A compaction does not start another group after 1/beginShare of its time has passed.
	beginShare = 6
)

// errNothingToMerge ends a compaction that has no work.
var errNothingToMerge = errors.New("no files are left to merge")

func (s *Settings) merges() bool { return s.Compact || s.Upserts() }

// compact merges small files and removes spent delete files, in a separate snapshot. A failure only
// raises a notice.
func (s *Sink) compact(ctx context.Context, v *state.View) {
	if v.Shape() == nil || v.Main() == nil {
		return
	}
	mayHaveSpentDeletes := s.settings.KeepSnapshots > 0 && v.Main().Summary["total-delete-files"] != "0"
	if !s.settings.merges() && !mayHaveSpentDeletes {
		return
	}
	s.removeOrphans(ctx, v)
	c := &s.compactor
	now := time.Now()
	c.Observe(now, v.LastSequenceNumber)
	rule := c.Rule(now, s.lane.id.Lane, output.FileBytes(v.Shape().Properties))
	present := compactionState{v.Main().ManifestList, rule.Target, rule.Abandoned, rule.Quiet, len(rule.Skipped)}
	if present == c.finished || now.Before(c.retryAt) || s.lane.stranded > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxCompactTime)
	defer cancel()
	err := (&compaction{Sink: s, rule: rule}).run(ctx, v)
	if errors.Is(err, errNothingToMerge) {
		c.finished = present
		err = nil
	}
	if err == nil {
		c.succeeded()
		return
	}
	isPostponed := errors.Is(err, draft.ErrStale) || errors.Is(err, errNoMemory)
	if !isPostponed && !errors.Is(ctx.Err(), context.Canceled) {
		s.reportCompaction(ctx, err)
	}
}

func (s *Sink) reportCompaction(ctx context.Context, err error) {
	s.compactor.backOff(time.Now())
	s.compactor.trouble.Store(s.table.notice(notice.MaintenanceFailing,
		fmt.Sprintf("failed to compact small files in table %s: %v", s.table.name, err),
		"Delivery continues, and the sink will retry the compaction"))
	s.table.logger.WarnContext(ctx, "failed to compact small files", "table", s.table.name, "error", err)
}

// compaction is one attempt to merge groups of files.
type compaction struct {
	*Sink
	rule   mergeplan.Rule
	draft  *draft.Draft
	merges []draft.Edit
	// dropped is the size of the largest group whose merge had to be discarded.
	dropped int64
}

func (c *compaction) run(ctx context.Context, v *state.View) error {
	// The view may be old, and another lane's expiry may have deleted its files.
	if _, err := c.plan(ctx, v); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	memory, err := c.reserve(ctx)
	if err != nil {
		return err
	}
	defer memory.Release()
	v, err = c.table.load(ctx)
	if err != nil {
		return err
	}
	groups, err := c.plan(ctx, v)
	if err != nil {
		return err
	}
	c.draft = c.table.newDraft(v)
	c.draft.IsCompaction = true
	c.draft.AdmitRow = func(bytes int64) error { return c.admitRow(memory, bytes) }
	endJournal := c.beginJournal(ctx, v, groups)
	defer endJournal()
	defer c.draft.Close(ctx)
	failure := c.mergeSome(ctx, v, groups)
	if v, err = c.table.load(ctx); err == nil {
		err = c.table.commit(ctx, v, c.draft, func(v *state.View) (state.Change, error) { return c.decide(ctx, v) })
	}
	c.compactor.Overtaken(time.Now(), c.dropped)
	return cmp.Or(failure, err)
}

// list returns the files of main. It returns [draft.ErrStale] if the lane is not allowed to commit,
// and leaves it to the next delivery or check to report the reason.
func (c *compaction) list(ctx context.Context, v *state.View) (*tablefile.Inventory, error) {
	if c.lane.verify(v) != nil {
		return nil, draft.ErrStale
	}
	return c.table.files.Inventory(ctx, v)
}

func (c *compaction) plan(ctx context.Context, v *state.View) ([]mergeplan.Group, error) {
	in, err := c.list(ctx, v)
	if err != nil {
		return nil, err
	}
	var groups []mergeplan.Group
	if c.settings.merges() {
		groups = c.rule.Groups(in.Files)
	}
	if len(groups) == 0 && len(in.Dangling) == 0 {
		return nil, errNothingToMerge
	}
	// In random order, lanes that share a backlog rarely choose the same group.
	rand.Shuffle(len(groups), func(i, k int) { groups[i], groups[k] = groups[k], groups[i] })
	return groups[:min(len(groups), maxGroups)], nil
}

// mergeSome merges groups until it reaches the limit on size or time. It stops at the first
// failure, but the merges that have succeeded can still be committed.
func (c *compaction) mergeSome(ctx context.Context, v *state.View, groups []mergeplan.Group) error {
	deadline, _ := ctx.Deadline()
	lastStart := time.Now().Add(time.Until(deadline) / beginShare)
	var size int64
	for i, g := range groups {
		size += g.Size()
		if i > 0 && (size > mergeplan.MaxMergeBytes || time.Now().After(lastStart)) {
			break
		}
		c.draft.SetNextNumber(i + 1) // The journal lists the file under this number.
		e, err := c.draft.Rewrite(ctx, v, c.rows, c.rule.Lane, g...)
		if err != nil {
			return c.noteFailure(ctx, g, err)
		}
		c.merges = append(c.merges, e)
	}
	return nil
}

// noteFailure adjusts later compactions, so that a group that has failed does not block all others.
func (c *compaction) noteFailure(ctx context.Context, g mergeplan.Group, failure error) error {
	if errors.Is(failure, errNoMemory) {
		return failure
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		c.compactor.Halve(time.Now(), g.Size())
		return fmt.Errorf("merging %d MB took too long: %w", g.Size()/1e6, failure)
	}
	var unread *tablefile.ReadError
	if ctx.Err() != nil || !errors.As(failure, &unread) {
		return failure
	}
	if c.wasReplaced(ctx, g) {
		return nil
	}
	c.compactor.Skip(time.Now(), unread.Location)
	return failure
}

func (c *compaction) wasReplaced(ctx context.Context, g mergeplan.Group) bool {
	v, err := c.table.load(ctx)
	if err != nil {
		return false
	}
	in, err := c.list(ctx, v)
	return err == nil && slices.ContainsFunc(g, func(f *tablefile.DataFile) bool { return !in.HasUnchanged(f) })
}

// decide is the [decision] of a compaction. It drops the merges whose files another writer has
// replaced or deleted rows from, and leaves the lane's mark unchanged.
func (c *compaction) decide(ctx context.Context, v *state.View) (state.Change, error) {
	in, err := c.list(ctx, v)
	if err != nil {
		return state.Change{}, err
	}
	c.draft.Edits = nil
	for _, e := range c.merges {
		if e.IsValidFor(v, in) {
			c.draft.Edits = append(c.draft.Edits, e)
		} else {
			c.dropped = max(c.dropped, mergeplan.Group(e.Basis).Size())
		}
	}
	if len(in.Dangling) > 0 {
		c.draft.Edits = append(c.draft.Edits, draft.Edit{Removed: in.Dangling, Base: v})
	}
	if len(c.draft.Edits) == 0 {
		return state.Change{}, draft.ErrStale
	}
	return state.Change{Owner: v.Owner, Lane: c.rule.Lane, Mark: v.Marks[c.rule.Lane]}, nil
}
