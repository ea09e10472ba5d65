package apiclient

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

// selectLanes returns all lanes, or just *only if that is set. Every gateway has lane 0.
func (c *Client) selectLanes(ctx context.Context, only *uint32) ([]uint32, error) {
	if only != nil {
		return []uint32{*only}, nil
	}
	status, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	lanes := []uint32{0}
	for _, l := range status.Lanes {
		if l.Lane != 0 {
			lanes = append(lanes, l.Lane)
		}
	}
	return lanes, nil
}

// AmbiguousBatchError reports a batch number without a lane, in a gateway with several lanes.
type AmbiguousBatchError struct{ Lanes int }

func (e *AmbiguousBatchError) Error() string {
	return fmt.Sprintf("each of the %d lanes numbers its batches separately", e.Lanes)
}

// BatchPages returns one page of batches from each lane. If only is not nil, it selects one lane.
// If before is set and several lanes are selected, the error is an *AmbiguousBatchError.
func (c *Client) BatchPages(ctx context.Context, only *uint32, before uint64, limit int) ([]api.BatchPage, error) {
	lanes, err := c.selectLanes(ctx, only)
	if err != nil {
		return nil, err
	}
	if before > 0 && len(lanes) > 1 {
		return nil, &AmbiguousBatchError{Lanes: len(lanes)}
	}
	pages := make([]api.BatchPage, len(lanes))
	for i, lane := range lanes {
		if pages[i], err = c.Batches(ctx, lane, before, limit); err != nil {
			return nil, err
		}
	}
	return pages, nil
}

// MergedBatches is a page of batches from several lanes. Older tells where each lane continues.
type MergedBatches struct {
	Batches []api.Batch    `json:"batches"`
	Older   []OlderBatches `json:"older"`
}

// OlderBatches holds the "before" of a lane's next page.
type OlderBatches struct {
	Lane   uint32 `json:"lane"`
	Before uint64 `json:"before"`
}

// MergeBatches returns the newest batches of the pages, at most limit of them. Each page comes
// from one lane.
func MergeBatches(pages []api.BatchPage, limit int) MergedBatches {
	all, limit := MergedBatches{Batches: []api.Batch{}, Older: []OlderBatches{}}, max(limit, 1)
	// Cut times go backwards within a lane if a clock was ahead earlier. So each batch gets a time
	// no later than that of the lane's next batch, and the lane keeps its order.
	latest := map[string]time.Time{}
	for _, page := range pages {
		all.Batches = append(all.Batches, page.Batches...)
		for i, b := range page.Batches {
			latest[b.ID] = b.CutAt
			if i > 0 && b.CutAt.After(latest[page.Batches[i-1].ID]) {
				latest[b.ID] = latest[page.Batches[i-1].ID]
			}
		}
	}
	slices.SortStableFunc(all.Batches, func(a, b api.Batch) int {
		return cmp.Or(latest[b.ID].Compare(latest[a.ID]), cmp.Compare(a.Lane, b.Lane), cmp.Compare(b.Seq, a.Seq))
	})
	left := all.Batches[min(limit, len(all.Batches)):]
	all.Batches = all.Batches[:len(all.Batches)-len(left)]
	for _, page := range pages {
		if len(page.Batches) == 0 {
			continue
		}
		lane := page.Batches[0].Lane
		// The lane continues with its newest batch that was left out, or else where its page ends.
		if i := slices.IndexFunc(left, func(b api.Batch) bool { return b.Lane == lane }); i >= 0 {
			all.Older = append(all.Older, OlderBatches{lane, left[i].Seq + 1})
		} else if page.Next != nil {
			all.Older = append(all.Older, OlderBatches{lane, *page.Next})
		}
	}
	return all
}

// RemoveSinkFromLanes makes every lane forget a sink. It first checks that from names the sink's
// cursor in each lane. It returns those cursors, separated by commas.
func (c *Client) RemoveSinkFromLanes(ctx context.Context, name string, from []record.BatchID, acceptRepeats bool) (string, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return "", err
	}
	if len(status.Lanes) > 1 {
		if from, err = cursorsOf(status, name, from); err != nil {
			return "", err
		}
	}
	var gone []string
	for _, id := range from {
		if err := c.RemoveSink(ctx, name, id, acceptRepeats); err != nil {
			if len(gone) > 0 {
				err = fmt.Errorf("the sink was removed in some lanes (at batches %s) before this error occurred: %w; repeat the command to remove it from the remaining lanes",
					api.ShortBatches(strings.Join(gone, ",")), err)
			}
			return "", err
		}
		gone = append(gone, id.String())
	}
	return strings.Join(gone, ","), nil
}

// cursorsOf returns the cursors of a sink in all lanes that know it. Each must be among named.
func cursorsOf(status api.Status, name string, named []record.BatchID) ([]record.BatchID, error) {
	var cursors []record.BatchID
	var words []string
	same := true
	for _, lane := range status.Lanes {
		for _, s := range lane.Sinks {
			if s.Name != name {
				continue
			}
			id, err := record.ParseBatchID(s.Cursor)
			if err != nil {
				return nil, fmt.Errorf("lane %d is not currently reporting the cursor of sink %s: %w", lane.Lane, name, err)
			}
			cursors, words = append(cursors, id), append(words, api.ShortBatch(s.Cursor))
			same = same && slices.Contains(named, id)
		}
	}
	switch {
	case len(cursors) == 0:
		return named[:1], nil // the node's error will list the sinks that exist
	case !same:
		return nil, fmt.Errorf("the cursors of sink %q do not match the batches that you specified; "+
			"check the sink again, and use --gives-up-from %s to abandon all of its undelivered batches", name, strings.Join(words, ","))
	}
	return cursors, nil
}

// DiscardParkedInLanes forgets parked records, one lane after the other. It returns their IDs.
// After an error, the lower lanes are done.
func (c *Client) DiscardParkedInLanes(ctx context.Context, ids []api.Place) ([]uint64, error) {
	lanes := map[uint32][]uint64{}
	for _, id := range ids {
		lanes[id.Lane] = append(lanes[id.Lane], id.At)
	}
	var discarded []uint64
	for _, lane := range slices.Sorted(maps.Keys(lanes)) {
		if err := c.DiscardParked(ctx, lane, lanes[lane]); err != nil {
			if len(discarded) > 0 {
				err = fmt.Errorf("the parked records in lanes below %d were discarded before this error occurred: %w", lane, err)
			}
			return nil, err
		}
		discarded = append(discarded, lanes[lane]...)
	}
	return discarded, nil
}
