package apiclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"forebay/internal/api"
)

// DiscardAllParked forgets all parked records, one lane after the other. A lane and a sink narrow
// that, if they are set. After an error, the lower lanes are done.
func (c *Client) DiscardAllParked(ctx context.Context, only *uint32, sink string) (sum api.Discarded, err error) {
	lanes, err := c.selectLanes(ctx, only)
	if err != nil {
		return sum, err
	}
	unknown := 0
	for _, lane := range lanes {
		done, err := call[api.Discarded](ctx, c, http.MethodPost, "/api/v1/parked/discard", api.Discard{Lane: lane, All: true, Sink: sink})
		// A removed sink is known only in the lanes where it has parked records.
		answer, answered := errors.AsType[*AnswerError](err)
		if answered && answer.Status == http.StatusNotFound && sink != "" && unknown < len(lanes)-1 {
			unknown++
			continue
		}
		if err != nil {
			if sum.Count > 0 {
				err = fmt.Errorf("the parked records in lanes below %d were discarded before this error occurred: %w", lane, err)
			}
			return sum, err
		}
		sum.Count += done.Count
	}
	return sum, nil
}
