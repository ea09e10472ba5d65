package webhook

import (
	"context"
	"errors"
	"net/http"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/bulk"
)

var _ preflight.Checker = (*sink)(nil)

// Preflight implements [preflight.Checker]. It asks only for the server's root, because any
// request for the URL of a webhook may set something off.
func (k *sink) Preflight(ctx context.Context, _ preflight.Request, report preflight.Report) {
	reached := k.client.TryEach(ctx, bulk.Request{Method: http.MethodHead, Path: "/"}, report, func(_ []byte, err error) (string, error) {
		if errors.As(err, new(*bulk.StatusError)) {
			err = nil
		}
		return "is reachable", err
	})
	if reached {
		report.About("url").Uncheckedf("the path and the credentials cannot be checked without sending records")
	}
}

// Plan implements [preflight.Checker]. A URL has no tables, columns or files to add to a plan.
func (*sink) Plan(context.Context, preflight.Sample, *preflight.SinkPlan) error { return nil }
