package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
)

// Redrive is the body of parked/redrive. It has either IDs, or All.
type Redrive struct {
	Lane uint32   `json:"lane"`
	IDs  []uint64 `json:"ids,omitempty"`
	// All selects the lane's parked records, or with Sink those of one sink.
	All  bool   `json:"all,omitempty"`
	Sink string `json:"sink,omitempty"`
}

// Redriven is the answer of parked/redrive.
type Redriven struct {
	Redriven int `json:"redriven"`
	// Left counts the selected records that stay parked. Why gives the reason for one of them.
	Left int    `json:"left"`
	Why  string `json:"why,omitempty"`
}

func serveRedrive(parked ParkedStore) endpoint {
	return withBody(func(r *http.Request, body Redrive) (any, error) {
		return parked.RedriveParked(r.Context(), body)
	})
}

// RedriveParked gives parked records of one lane to their sinks again.
func (c *Client) RedriveParked(ctx context.Context, r Redrive) (Redriven, error) {
	return call[Redriven](ctx, c, http.MethodPost, "/api/v1/parked/redrive", r)
}

// ParkedSelection selects parked records in any lanes. It has either IDs, or All.
type ParkedSelection struct {
	IDs []Place
	// All selects every parked record. Lane and Sink narrow that, if they are set.
	All  bool
	Lane *uint32
	Sink string
}

// redrivesOf returns one request for each lane that the selection covers.
func (c *Client) redrivesOf(ctx context.Context, s ParkedSelection) (requests []Redrive, err error) {
	if s.All {
		lanes, err := c.selectLanes(ctx, s.Lane)
		for _, lane := range lanes {
			requests = append(requests, Redrive{Lane: lane, All: true, Sink: s.Sink})
		}
		return requests, err
	}
	lanes := map[uint32][]uint64{}
	for _, id := range s.IDs {
		lanes[id.Lane] = append(lanes[id.Lane], id.At)
	}
	for _, lane := range slices.Sorted(maps.Keys(lanes)) {
		requests = append(requests, Redrive{Lane: lane, IDs: lanes[lane]})
	}
	return requests, nil
}

// RedriveParkedInLanes redrives the selected records, one lane after the other, and adds up the
// answers. After an error, the lower lanes are done.
func (c *Client) RedriveParkedInLanes(ctx context.Context, s ParkedSelection) (sum Redriven, err error) {
	requests, err := c.redrivesOf(ctx, s)
	if err != nil {
		return sum, err
	}
	for _, r := range requests {
		done, err := c.RedriveParked(ctx, r)
		if err != nil {
			if sum.Redriven > 0 {
				err = fmt.Errorf("those of the lanes below %d are redriven; then: %w", r.Lane, err)
			}
			return sum, err
		}
		sum = Redriven{sum.Redriven + done.Redriven, sum.Left + done.Left, cmp.Or(sum.Why, done.Why)}
	}
	return sum, nil
}
