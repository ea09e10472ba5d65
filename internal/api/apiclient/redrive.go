package apiclient

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"forebay/internal/api"
)

// RedriveParked gives parked records of one lane to their sinks again. It has no timeout, because the
// node may have to read days of later records from Kafka.
func (c *Client) RedriveParked(ctx context.Context, r api.Redrive) (api.Redriven, error) {
	answer, err := c.send(ctx, http.MethodPost, "/api/v1/parked/redrive", r, 0)
	if err != nil {
		return api.Redriven{}, err
	}
	defer answer.Body.Close()
	return decode[api.Redriven](c, answer)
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

// RedriveOptions apply to all lanes of a redrive.
type RedriveOptions struct {
	// DryRun and KeepUnverified are as in [api.Redrive].
	DryRun, KeepUnverified bool
}

// RedrivePlan is a redrive that has not changed anything yet.
type RedrivePlan struct {
	client   *Client
	requests []api.Redrive
	preview  redrivePreview
}

// PlanRedrive prepares the redrive of the selected records. If the node rejects the redrive in a lane,
// [RedrivePlan.Run] reports that when it reaches the lane.
func (c *Client) PlanRedrive(ctx context.Context, s ParkedSelection, o RedriveOptions) (*RedrivePlan, error) {
	requests, err := c.redrivesOf(ctx, s)
	if err != nil {
		return nil, err
	}
	for i := range requests {
		requests[i].DryRun, requests[i].KeepUnverified = o.DryRun, o.KeepUnverified
	}
	plan := &RedrivePlan{client: c, requests: requests}
	if !o.DryRun && !o.KeepUnverified {
		plan.preview = c.previewRedrives(ctx, requests)
	}
	return plan, nil
}

// Preview has WhyUnverified if Run would redrive records that cannot be verified, in which case the caller
// must warn the operator first. Unverified is 0 if the node is too old to count the records.
func (p *RedrivePlan) Preview() api.Redriven { return p.preview.Redriven }

// Run redrives the records, one lane after the other, and adds up the responses. After an error, the
// lower lanes are done.
func (p *RedrivePlan) Run(ctx context.Context) (sum api.Redriven, _ error) {
	for i, r := range p.requests {
		done, err := api.Redriven{}, p.preview.failure
		if err == nil || i < p.preview.lanes {
			done, err = p.client.RedriveParked(ctx, r)
		}
		if err != nil {
			if sum.Redriven+sum.Obsolete > 0 && !r.DryRun {
				err = fmt.Errorf("the parked records in lanes below %d were redriven before this error occurred: %w", r.Lane, err)
			}
			return sum, err
		}
		sum = sum.Plus(done)
	}
	return sum, nil
}

// redrivePreview sums up the dry runs of the first lanes. failure is the error of the next lane, or nil.
type redrivePreview struct {
	api.Redriven
	lanes   int
	failure error
}

// previewRedrives sets KeepUnverified in each request whose dry run has verified all records, so that a
// failure after the dry run cannot lead to a redrive that the operator was not warned of.
func (c *Client) previewRedrives(ctx context.Context, requests []api.Redrive) (preview redrivePreview) {
	for i, r := range requests {
		r.DryRun = true
		plan, err := c.RedriveParked(ctx, r)
		// The requests are valid, so only a node that does not know the field dryRun rejects them.
		if answer, ok := errors.AsType[*AnswerError](err); ok && answer.Status == http.StatusBadRequest {
			return redrivePreview{Redriven: api.Redriven{WhyUnverified: "a node before version 0.7 does not compare parked records with later records"}}
		}
		if preview.failure = err; err != nil {
			break
		}
		requests[i].KeepUnverified = plan.Unverified == 0
		preview.Redriven = preview.Plus(plan)
		preview.lanes++
	}
	return preview
}
