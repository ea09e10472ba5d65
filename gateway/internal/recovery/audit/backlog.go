package audit

import (
	"context"
	"fmt"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/sinks"
)

// owedBatches returns each lane's last batch with a record, which may still be open.
func owedBatches(views []*waltool.View) []uint64 {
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
func (c *Config) firstUndelivered(v *waltool.View, sink string) uint64 {
	state, _ := v.Sink(sink)
	settings := c.File.Sinks[sink]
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

// awaitSinks waits for the owed batches. The log does not say whether a sink is blocked or busy,
// so only time tells them apart.
func (c *Config) awaitSinks(ctx context.Context, views []*waltool.View, owed []uint64) ([]*waltool.View, error) {
	return c.watch(ctx, views, c.Wait, func(views []*waltool.View) bool {
		for _, sink := range c.sinkNames() {
			for k, v := range views {
				state, known := v.Sink(sink)
				held := state.Paused || destinations.RewindOf(v, sink).Holds()
				if known && !held && state.Detached {
					c.Progress("waiting for the backfill of sink %s", sink)
					return false
				}
				if known && !held && c.firstUndelivered(v, sink) <= owed[k] {
					c.Progress("waiting for sink %s to deliver batch %d-%d", sink, k, owed[k])
					return false
				}
			}
		}
		return true
	})
}

// watch reads the lanes' states again until a condition holds or the time is up.
func (c *Config) watch(ctx context.Context, views []*waltool.View, limit time.Duration, holds func([]*waltool.View) bool) (_ []*waltool.View, err error) {
	const shortest, longest = 25 * time.Millisecond, time.Second
	deadline := time.Now().Add(limit)
	for pause := shortest; time.Now().Before(deadline) && !holds(views); pause = min(2*pause, longest) {
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(min(pause, time.Until(deadline))):
		}
		if views, err = waltool.OpenViews(c.File.Node.DataDir); err != nil {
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
	if usual := time.Duration(s.audit.File.Batch.Interval + s.audit.File.Sinks[s.Sink].Gathering().Time); usual >= s.audit.Wait {
		note += fmt.Sprintf(" Its settings can delay a record for up to %v, so set --wait to a longer duration.", usual)
	}
	s.Notes = append(s.Notes, note)
}
