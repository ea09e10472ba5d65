package store

import (
	"context"
	"errors"
	"net"

	"forebay/internal/base/preflight"
)

var _ preflight.Checker = (*Sink)(nil)

// writeChecker is a [Store] that can ask whether it may write.
type writeChecker interface {
	// CheckWrites reports on the right to write, and changes nothing.
	CheckWrites(ctx context.Context, report preflight.Report)
}

// Preflight lists the folder, for `forebay validate --connect`. That tries the address, the
// credentials and the bucket.
func (s *Sink) Preflight(ctx context.Context, _ preflight.Request, report preflight.Report) {
	checkFolder(ctx, s.store, report.About("%s", s.cfg.Destination), report)
	if s.cfg.State != nil {
		checkFolder(ctx, s.state, report.About("the sink's state folder"), report)
	}
}

func checkFolder(ctx context.Context, folder Store, about preflight.Subject, report preflight.Report) {
	var err error
	for _, err = range folder.List(ctx, ownPrefix) {
		break
	}
	switch network, _ := errors.AsType[*net.OpError](err); {
	case errors.Is(err, ErrNoBucket):
		about.Failf("%v: create it, or correct its name", err)
		return
	case network != nil && network.Op == "dial":
		about.Failf("is unreachable (%v): correct the address, or start the server", network)
		return
	case err != nil:
		about.Failf("cannot be listed: %v", err)
		return
	}
	about.OKf("is reachable and can be listed")
	if checker, ok := folder.(writeChecker); ok {
		checker.CheckWrites(ctx, report)
	} else {
		about.Uncheckedf("permission to write and delete objects cannot be checked without writing")
	}
}

// Plan implements [preflight.Checker].
func (s *Sink) Plan(ctx context.Context, sample preflight.Sample, into *preflight.SinkPlan) error {
	return s.cfg.Format.Plan(ctx, sample, into)
}
