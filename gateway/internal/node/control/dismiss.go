package control

import (
	"context"
	"slices"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/notice"
)

var dismissWarnings = forward.New("dismissWarnings", sinkLane.dismissWarnings)

type sinkDismissal struct {
	Name string `json:"name"`
	api.Dismissal
}

// DismissWarnings removes saved warnings of a sink, in all lanes.
func (ops *Sinks) DismissWarnings(ctx context.Context, name string, order api.Dismissal) (api.Dismissed, error) {
	for _, code := range order.Codes {
		if !notice.IsKnown(code) {
			return api.Dismissed{}, forward.Refuse(api.ErrInvalid, "unknown code %q; `forebay status` shows the code of each warning", code)
		}
	}
	byLane, err := lanes.OnAll(ctx, ops.router(), dismissWarnings, sinkDismissal{name, order})
	codes := append([]notice.Code{}, slices.Concat(byLane...)...)
	slices.Sort(codes)
	return api.Dismissed{Sink: name, Codes: slices.Compact(codes)}, err
}

func (local sinkLane) dismissWarnings(ctx context.Context, d sinkDismissal) ([]notice.Code, error) {
	lane, lead, err := local.Leading()
	if err != nil {
		return nil, err
	}
	if _, there := lane.Sink(d.Name); !there {
		return nil, unknownSink(lane, d.Name)
	}
	codes, err := lead.Batcher.Dismiss(ctx, d.Name, d.Codes)
	if err == nil && len(codes) > 0 {
		local.ops.Logger.Info("saved warnings dismissed by an operator", "sink", d.Name, "lane", local.Number, "codes", codes)
	}
	return codes, err
}
