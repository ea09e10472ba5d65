package destinations

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/base/advice"
	"forebay/sinks"
)

// refusal is the reason why some sinks cannot begin. One mistake often stops them all, so its
// cause and its advice are given once.
type refusal struct {
	sinks []string
	// err is that of the first sink.
	err error
	// place is the first sink's destination, if the cause is another log.
	place string
	// cause is equal in the refusals that are told as one.
	cause cause
}

// cause has one field set.
type cause struct {
	otherLog     otherLog
	otherGateway string
	olderLog     bool
	text         string
}

// otherLog describes a destination that this gateway's sink has claimed, with another log.
type otherLog struct{ gateway, dataDir, theirs, ours string }

func refuse(name string, err error) refusal {
	r := refusal{sinks: []string{name}, err: err, cause: cause{text: err.Error()}}
	// An AheadError has advice for its own sink.
	if errors.Is(err, sinks.ErrAhead) && !errors.As(err, new(*sinks.AheadError)) {
		r.cause = cause{olderLog: true}
	}
	return r
}

// refuseClaim is refuse, but first asks a foreign destination who owns it.
func (cl *claimer) refuseClaim(ctx context.Context, name string, sink *sinkbuild.Sink, err error) refusal {
	r := refuse(name, err)
	if sink.Ownership.Claimant == nil || !errors.Is(err, sinks.ErrForeign) {
		return r
	}
	ctx, cancel := context.WithTimeout(ctx, OpenTimeout)
	defer cancel()
	owner, unread := sink.Ownership.Claimant.Claim(ctx)
	node := cl.config.Node
	switch {
	case unread != nil:
	case owner.Gateway != node.Gateway:
		r.cause = cause{otherGateway: owner.Gateway}
	case owner.Sink == name && owner.LogID != cl.logID:
		r.cause = cause{otherLog: otherLog{gateway: node.Gateway, dataDir: node.DataDir, theirs: owner.LogID, ours: cl.logID}}
		r.place = sink.Destination()
	}
	return r
}

// mergeRefusals returns one error for each cause.
func mergeRefusals(all []refusal) (errs []error) {
	var merged []*refusal
	for _, r := range all {
		if i := slices.IndexFunc(merged, func(m *refusal) bool { return m.cause == r.cause }); i >= 0 {
			merged[i].sinks = append(merged[i].sinks, r.sinks...)
			continue
		}
		merged = append(merged, &r)
	}
	for _, r := range merged {
		errs = append(errs, r.explained())
	}
	return errs
}

func (r *refusal) explained() error {
	if r.cause.otherLog != (otherLog{}) {
		return &otherLogError{r}
	}
	err := errDestination(r.sinks[0], r.err)
	if len(r.sinks) > 1 {
		return fmt.Errorf("%w. The same problem affects %s", err, advice.Names("sink", r.sinks[1:]))
	}
	return err
}

// otherLogError is mostly that of a lost disk. It is an [advice.Error].
type otherLogError struct{ *refusal }

func (e *otherLogError) Summary() string {
	log, who := e.cause.otherLog, advice.Names("sink", e.sinks)
	if len(e.sinks) == 1 {
		who += " (" + e.place + ")"
	}
	return fmt.Sprintf("the data directory %s is new, or is not the one that previously delivered to %s: the destination belongs to log %s, but this is log %s",
		log.dataDir, who, log.theirs, log.ours)
}

// Error names the adoption last, because that shuts out a gateway which still delivers there.
func (e *otherLogError) Error() string {
	return e.Summary() + ". If the original directory still exists, mount it or correct node.dataDir. " +
		fmt.Sprintf("If another gateway named %s delivers to the same destination, configure this gateway with its own name and destinations. ", e.cause.otherLog.gateway) +
		"If the original directory is lost, stop the node and run `forebay operator adopt -c FILE` to continue from the destinations' positions"
}

func (e *otherLogError) Unwrap() error { return e.err }
