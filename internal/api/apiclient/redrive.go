package apiclient

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"forebay/internal/api"
)

// RedriveParked gives parked records of one lane to their sinks again.
func (c *Client) RedriveParked(ctx context.Context, r api.Redrive) (api.Redriven, error) {
	return call[api.Redriven](ctx, c, http.MethodPost, "/api/v1/parked/redrive", r)
}

// ParkedSelection selects parked records in any lanes. It has either IDs, or All.
type ParkedSelection struct {
	IDs []api.Place
	// All selects every parked record. Lane and Sink narrow that, if they are set.
	All  bool
	Lane *uint32
	Sink string
}

// redrivesOf returns one request for each lane that the selection covers.
func (c *Client) redrivesOf(ctx context.Context, s ParkedSelection) (requests []api.Redrive, err error) {
	if s.All {
		lanes, err := c.selectLanes(ctx, s.Lane)
		for _, lane := range lanes {
			requests = append(requests, api.Redrive{Lane: lane, All: true, Sink: s.Sink})
		}
		return requests, err
	}
	lanes := map[uint32][]uint64{}
	for _, id := range s.IDs {
		lanes[id.Lane] = append(lanes[id.Lane], id.At)
	}
	for _, lane := range slices.Sorted(maps.Keys(lanes)) {
		requests = append(requests, api.Redrive{Lane: lane, IDs: lanes[lane]})
	}
	return requests, nil
}

// RedriveParkedInLanes redrives the selected records, one lane after the other, and adds up the
// answers. After an error, the lower lanes are done.
func (c *Client) RedriveParkedInLanes(ctx context.Context, s ParkedSelection) (sum api.Redriven, err error) {
	requests, err := c.redrivesOf(ctx, s)
	if err != nil {
		return sum, err
	}
	for _, r := range requests {
		done, err := c.RedriveParked(ctx, r)
		if err != nil {
			if sum.Redriven > 0 {
				err = fmt.Errorf("the parked records in lanes below %d were redriven before this error occurred: %w", r.Lane, err)
			}
			return sum, err
		}
		sum = api.Redriven{Redriven: sum.Redriven + done.Redriven, Left: sum.Left + done.Left, Why: cmp.Or(sum.Why, done.Why)}
	}
	return sum, nil
}
