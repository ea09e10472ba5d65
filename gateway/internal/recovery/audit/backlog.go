package audit

import (
	"context"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/base/retry"
	"forebay/replicate"
	"forebay/sinks"
)

// owedBatches returns each lane's last batch with a record, which may still be open.
func owedBatches(views []*view) []uint64 {
	owed := make([]uint64, len(views))
	for k, v := range views {
		if open := v.Open(); open.Records > 0 {
			owed[k] = open.Seq
			continue
		}
		for _, b := range v.BatchesBefore(v.LastSeq()+1, 1) {
			owed[k] = b.ID.Seq
		}
	}
	return owed
}

// firstUndelivered is the first batch that a sink's destination may lack.
func (c *Config) firstUndelivered(v *view, sink string) uint64 {
	settings := c.settingsOf(sink)
	return undeliveredFrom(v, sink, &settings)
}

// FirstUndelivered returns the first batch of a running lane that a sink's destination may lack.
func FirstUndelivered(lane *replicate.Lane, sink string, settings *config.Sink) uint64 {
	return undeliveredFrom(liveView(lane), sink, settings)
}

func undeliveredFrom(v *view, sink string, settings *config.Sink) uint64 {
	state, _ := v.Sink(sink)
	if settings.Delivery != sinks.AtMostOnce.String() {
		return state.Cursor
	}
	// At-most-once writes the done entry first.
	for _, b := range v.BatchesBefore(state.Cursor, 1) {
		if done := doneOf(v, sink, b.ID.Seq); time.Since(time.UnixMilli(done.DoneAt)) < time.Duration(settings.Timeout) {
			first, _ := v.RunOf(sink, b.ID.Seq)
			return first
		}
	}
	return state.Cursor
}

// awaitDeliveries gives the gateway time to read and deliver the records that the audit owes. It
// then fixes the views.
func (a *audit) awaitDeliveries(ctx context.Context) (err error) {
	if a.views, err = a.openViews(); err != nil {
		return err
	}
	began := time.Now()
	if !a.Delivered {
		if err := a.awaitIntake(ctx); err != nil {
			return err
		}
	}
	a.owed = owedBatches(a.views)
	hasRead := time.Now()
	deadlineOf := func(sink string) time.Time {
		if !a.AllowsGathering || a.unread.affects(a.File.SinkGets(sink)) { // such a sink cannot pass anyway
			return began.Add(a.Wait)
		}
		return hasRead.Add(a.Wait + a.usualDelay(sink))
	}
	a.views, err = a.watch(ctx, a.views, func(views []*view) bool {
		return !slices.ContainsFunc(a.sinkNames(), func(sink string) bool { return a.awaits(views, sink, time.Until(deadlineOf(sink))) })
	})
	return err
}

// usualDelay is how long a healthy sink's settings may delay a record.
func (c *Config) usualDelay(sink string) time.Duration {
	return time.Duration(c.File.Batch.Interval + c.settingsOf(sink).Gathering().Time)
}

// awaits reports whether a sink may still deliver owed batches, and shows that. The log does not say
// whether a sink is blocked or busy, so only time distinguishes the two.
func (a *audit) awaits(views []*view, sink string, left time.Duration) bool {
	if left <= 0 {
		return false
	}
	for k, v := range views {
		state, known := v.Sink(sink)
		switch {
		case !known, state.Paused, destinations.RewindOf(v, sink).Holds():
		case state.Detached:
			a.Progress("waiting up to %v for the backfill of sink %s", left.Round(time.Second), sink)
			return true
		case a.firstUndelivered(v, sink) <= a.owed[k]:
			why := ""
			if gathers := a.settingsOf(sink).Gathering().Time; gathers > 0 {
				why = fmt.Sprintf(", which gathers for %v,", time.Duration(gathers))
			}
			a.Progress("waiting up to %v for sink %s%s to deliver batch %d-%d", left.Round(time.Second), sink, why, k, a.owed[k])
			return true
		}
	}
	return false
}

// watch reads the lanes' states again until there is no reason to wait any longer.
func (c *Config) watch(ctx context.Context, views []*view, isOver func([]*view) bool) (_ []*view, err error) {
	const shortest, longest = 25 * time.Millisecond, 500 * time.Millisecond
	for pause := shortest; !isOver(views); pause = min(2*pause, longest) {
		if err := retry.Sleep(ctx, pause); err != nil {
			return nil, context.Cause(ctx)
		}
		if views, err = c.openViews(); err != nil {
			return nil, err
		}
	}
	return views, nil
}

// addUndelivered counts the owed batches that the sink lacks.
func (s *sinkCheck) addUndelivered() {
	if s.detached() {
		s.unproved("its backfill is not finished")
		s.Notes = append(s.Notes, "Only the records that have been backfilled so far were compared. `forebay status` shows how much of the backfill remains.")
		return
	}
	var n uint64
	for k, v := range s.audit.views {
		first, owed := max(s.undelivered[k], 1), s.audit.owed[k]
		if first > owed {
			continue
		}
		n += v.Kept(owed) - v.Kept(first-1)
		if owed > v.LastSeq() {
			n++
		}
	}
	s.countUnproved("batches not delivered", int64(n))
	if n == 0 || s.audit.Wait == 0 {
		return
	}
	note := "The sink has not caught up. `forebay status` shows whether it is blocked, paused or lagging."
	if usual := s.audit.usualDelay(s.Sink); usual >= s.audit.Wait && !s.audit.AllowsGathering {
		note += fmt.Sprintf(" Its settings can delay a record for up to %v, so omit --wait or set it to a longer duration.", usual)
	}
	s.Notes = append(s.Notes, note)
}
