package receiver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// member joins the group and runs one session after another. It returns when the lead is lost, ctx
// ends, or another process fences this member.
func (r *Receiver) member(ctx context.Context, k *kafkaconn.Client) error {
	g := newGroup(r, k)
	defer func() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.cfg.StopGrace)
		defer cancel()
		g.close(last)
	}()
	for attempt := 0; ; {
		p, err := r.prepareWithRetry(ctx, k)
		if err != nil {
			return err
		}
		began := time.Now()
		s := newSession(ctx, r, g, k, p)
		var assigned map[string][]int32
		assigned, err = g.join(s.ctx, p.topics)
		joined := err == nil
		r.owner.member = g.member
		if joined {
			r.owner.fenced = false
			err = s.run(assigned)
		} else {
			r.metrics.errors.Inc()
		}
		s.cancel(nil)
		if taken := (*groupTakenError)(nil); errors.As(err, &taken) {
			g.leave(ctx)
			r.owner.member = ""
			continue // prepare waits until the group is free
		}
		lasted := time.Since(began)
		if err = r.sessionEnded(ctx, err, joined); err != nil {
			return err
		}
		if lasted > stableAfter || s.progressed.Load() {
			attempt = 0
		}
		if !errors.Is(context.Cause(s.ctx), errRejoin) || lasted < minSessionAge {
			if err := retry.Sleep(ctx, backoff(attempt)); err != nil {
				return err
			}
			attempt++
		}
	}
}

// sessionEnded reports why a session ended or a join failed. It returns an error only if no
// further session should follow.
func (r *Receiver) sessionEnded(ctx context.Context, err error, joined bool) error {
	switch {
	case errors.Is(err, record.ErrLeadLost), errors.Is(err, sarama.ErrFencedInstancedId):
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, errRejoin), errors.Is(err, sarama.ErrRebalanceInProgress):
		r.logger.Info("rejoining the consumer group", "reason", err.Error())
	case joined:
		r.logger.Warn("consumer group session ended; partitions will resume from the offsets in the log", "reason", fmt.Sprint(err))
	case errors.Is(err, sarama.ErrInconsistentGroupProtocol), errors.Is(err, errBrokerAssigns):
		r.problem(problemGroup, fmt.Sprintf("cannot join consumer group %q because it is in use by consumers other than Forebay (%s). To fix this, %s",
			r.cfg.Group, withErrorName(err), r.cfg.ownGroupHint()))
	default:
		r.problem(problemGroup, fmt.Sprintf("failed to join consumer group %q (%s). The receiver will keep retrying",
			r.cfg.Group, withErrorName(err)))
	}
	return nil
}

// needsRejoin reports whether an error of the group ends the session. An absent or moving
// coordinator does not.
func needsRejoin(err error) bool {
	return errors.Is(err, sarama.ErrRebalanceInProgress) ||
		errors.Is(err, sarama.ErrUnknownMemberId) || errors.Is(err, sarama.ErrIllegalGeneration) ||
		errors.Is(err, sarama.ErrFencedInstancedId) || errors.Is(err, record.ErrLeadLost)
}

// noteGroupResult puts the result of a heartbeat or commit into the status.
func (r *Receiver) noteGroupResult(err error) {
	if err == nil {
		r.problem(problemGroup, "")
		return
	}
	r.metrics.errors.Inc()
	// A pattern's topic may be deleted at any time. The watcher then ends the session.
	deleted := r.cfg.Pattern != nil && errors.Is(err, sarama.ErrUnknownTopicOrPartition)
	if !needsRejoin(err) && !deleted {
		r.problem(problemGroup, fmt.Sprintf("a heartbeat or offset commit to the consumer group coordinator failed (%s). "+
			"The receiver is still consuming, and will keep retrying", withErrorName(err)))
	}
}

// withErrorName returns the text of err. If err wraps a Kafka error code, the text starts with the
// code's name, such as NOT_COORDINATOR, because operators search for that name and sarama omits it.
func withErrorName(err error) string {
	if code, ok := errors.AsType[sarama.KError](err); ok {
		if known := kerr.TypedErrorForCode(int16(code)); known != nil && known.Code == int16(code) {
			return known.Message + ": " + err.Error()
		}
	}
	return err.Error()
}
