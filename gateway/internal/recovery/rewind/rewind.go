// Package rewind redelivers records to one sink in all lanes, either from the log (a rewind) or
// from Kafka (a backfill).
//
// [Sink] runs on the node that receives the operator's command, and [Leader] runs on the leader of
// each lane. Neither keeps any state, and every command can safely be repeated after an error.
// DESIGN.md describes the checks that precede a repair, and delivery/destinations/DESIGN.md
// describes the value that a rewind stores in the log and its crash points.
package rewind

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/internal/api"
	"forebay/sinks"
)

// Sink is one sink in all lanes.
type Sink struct {
	Name  string
	Lanes int
	// Ask has a lane's leader run [Leader.Serve]. It may send a request twice.
	Ask func(ctx context.Context, lane uint32, q Request) (Answer, error)
	// Local returns what this node has of the sink. It reads the configuration file.
	Local func(context.Context) (*Local, error)
}

func conflict(format string, args ...any) error {
	return forward.Refuse(api.ErrConflict, format, args...)
}

func nothingToDo(format string, args ...any) error {
	return forward.Refuse(api.ErrNothingToDo, format, args...)
}

// all asks the lanes in their order, and stops at the first error. So a resume, which also begins
// with lane 0, always meets an interrupted rewind.
func (s Sink) all(ctx context.Context, q Request) (lanes []Answer, err error) {
	q.Sink = s.Name
	for lane := range uint32(s.Lanes) {
		a, err := s.Ask(ctx, lane, q)
		if err != nil {
			return nil, err
		}
		lanes = append(lanes, a)
	}
	return lanes, nil
}

// Rewind carries out an order. It changes nothing unless all lanes can follow.
func (s Sink) Rewind(ctx context.Context, order api.RewindOrder) (none api.SinkRewound, err error) {
	q, lanes, err := s.look(ctx, command{RewindOrder: order, sink: s.Name})
	if err != nil {
		return none, err
	}
	if order.Undo {
		return s.undo(ctx, lanes, order.DryRun)
	}
	a := s.newAdviser(ctx, order)
	if err := a.checkSharers(ctx, lanes); err != nil {
		return none, err
	}
	if err := a.checkKeys(ctx, lanes); err != nil {
		return none, err
	}
	var uncommitted []string
	if !order.DryRun {
		if lanes, err = s.back(ctx, q); err != nil {
			return none, err
		}
		uncommitted = s.commit(ctx)
	}
	r := s.report(lanes, order.DryRun)
	r.Warnings = append(warningsOf(lanes), uncommitted...)
	a.advise(ctx, lanes, &r)
	return r, nil
}

// maxTopicBytes bounds the topics of one command, which the lane's value contains several times.
const maxTopicBytes = 8 << 10

// requestFor fixes the time that a duration means.
func requestFor(order api.RewindOrder) (q Request, err error) {
	q = Request{Verb: look, Options: destinations.Options{WithRefused: order.WithRefused, AcceptRefusals: order.AcceptRefusals}}
	if err := order.Accept.Validate(); err != nil {
		return q, err
	}
	q.Topics = slices.Compact(slices.Sorted(slices.Values(order.Topics)))
	if slices.Contains(q.Topics, "") || len(api.TopicFlags(q.Topics)) > maxTopicBytes {
		return q, fmt.Errorf("--topic needs the name of a topic, and all names together may have %d bytes", maxTopicBytes)
	}
	q.Began = time.Now()
	switch {
	case order.From != "":
		q.AcceptMissing, q.Unordered = order.Accepts(api.RiskRecords), order.Accepts(api.RiskOrder)
		q.From = new(time.Time)
		*q.From, err = config.ParseBackfill(order.From, time.Now())
	case !order.Undo:
		q.To = new(logpoint.Point)
		*q.To, err = logpoint.Parse(order.To, time.Now())
	}
	return q, err
}

// look surveys the lanes, and refuses an order that they cannot follow.
func (s Sink) look(ctx context.Context, order command) (q Request, lanes []Answer, err error) {
	if q, err = requestFor(order.RewindOrder); err != nil {
		return q, nil, forward.Refuse(api.ErrInvalid, "%w", err)
	}
	q.Command = order.line()
	lanes, err = s.lookAtTopics(ctx, order, &q)
	switch {
	case err != nil:
	case partlyResumed(lanes):
		err = conflict("the last resume of sink %s did not reach all lanes: run `forebay sinks resume %[1]s` first", s.Name)
	case order.Undo:
	case slices.ContainsFunc(lanes, undoing):
		err = s.errUndoing()
	case obstacleIn(lanes) != "":
		err = conflict("%s", obstacleIn(lanes))
	case order.backfills():
		err = checkBackfill(order, lanes)
	case !slices.ContainsFunc(lanes, func(l Answer) bool { return l.From < l.Cursor || l.HalfSent || holds(l) }):
		err = nothingToDo("%s", sentences(
			fmt.Sprintf("nothing to rewind: from %s onward, the log contains no batch that sink %s has received.", order.To, s.Name),
			sentences(warningsOf(lanes)...)))
	}
	return q, lanes, err
}

// lookAtTopics surveys the lanes. If the command names all topics of the sink, it removes them from the request.
func (s Sink) lookAtTopics(ctx context.Context, c command, q *Request) ([]Answer, error) {
	lanes, err := s.all(ctx, *q)
	if err != nil || len(q.Topics) == 0 {
		return lanes, err
	}
	if leavesOut, err := checkTopics(c, lanes); leavesOut || err != nil {
		return lanes, err
	}
	q.Topics = nil
	return s.all(ctx, *q)
}

func obstacleIn(lanes []Answer) (why string) {
	for _, l := range lanes {
		why = cmp.Or(why, l.Obstacle)
	}
	return why
}

func checkBackfill(c command, lanes []Answer) error {
	if why := lossesOf(lanes).describe(c.sink); why != "" && !c.Accepts(api.RiskRecords) {
		return errUnchanged(fmt.Sprintf("%s To backfill anyway and accept the loss of those records, run %s.", why, c.accepting(api.RiskRecords)))
	}
	if !slices.ContainsFunc(lanes, func(l Answer) bool { return l.Records > 0 || holds(l) || l.Kafka.Split }) {
		return nothingToDo("nothing to backfill: from %s onward, Kafka has no record that sink %s has already processed", c.From, c.sink)
	}
	return nil
}

// back sets all lanes back to the point of a look.
func (s Sink) back(ctx context.Context, q Request) ([]Answer, error) {
	q.Verb, q.ID = back, rand.Text()
	lanes, err := s.all(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("%w. The rewind is incomplete, and sink %s may be paused. Do not delete any rows; fix the cause and run the command again", err, s.Name)
	}
	return lanes, nil
}

func fromOldest(lanes []Answer) bool {
	return !slices.ContainsFunc(lanes, func(l Answer) bool { return !l.Oldest })
}

func holds(l Answer) bool   { return l.Rewind.Holds() }
func undoing(l Answer) bool { return l.Rewind.Phase == destinations.Undoing }

// incomplete tells whether the rewind has found the destination missing, or lacking batches.
func incomplete(l Answer) bool { return holds(l) && l.Rewind.Had == 0 }

func (s Sink) errUndoing() error {
	return conflict("an earlier undo was interrupted: run `forebay sinks rewind %s --undo` first", s.Name)
}

// partlyResumed tells whether one rewind holds some lanes, and has let others go.
func partlyResumed(lanes []Answer) bool {
	return slices.ContainsFunc(lanes, func(held Answer) bool {
		return held.Rewind.Phase == destinations.Waiting &&
			slices.ContainsFunc(lanes, func(l Answer) bool { return !holds(l) && l.Rewind.ID == held.Rewind.ID })
	})
}

// commit gives Kafka the safe offsets of all lanes. It returns a warning if that fails.
func (s Sink) commit(ctx context.Context) []string {
	errs := make([]error, s.Lanes)
	var asking sync.WaitGroup
	for lane := range errs {
		asking.Go(func() { _, errs[lane] = s.Ask(ctx, uint32(lane), Request{Sink: s.Name, Verb: commit}) })
	}
	asking.Wait()
	if err := cmp.Or(errs...); err != nil {
		return []string{"The new safe offsets could not be committed to Kafka yet (" + api.OneLine(err) + "). " +
			"The next commit will include them. This matters only if the data directory is lost before then."}
	}
	return nil
}

// undo moves the cursors forward again, unless the rows are known to be deleted.
func (s Sink) undo(ctx context.Context, lanes []Answer, dryRun bool) (none api.SinkRewound, err error) {
	switch {
	case !slices.ContainsFunc(lanes, func(l Answer) bool { return holds(l) || l.Rewind.Phase == destinations.Undone }):
		return none, conflict("sink %s has no pending rewind: a rewind can be undone only before the sink is resumed", s.Name)
	case slices.ContainsFunc(lanes, func(l Answer) bool { return holds(l) && l.Rewind.NoUndo }):
		return none, conflict("cannot undo the backfill of sink %s: one lane has too many of its partitions (thousands) for the previous offsets to be stored", s.Name)
	case slices.ContainsFunc(lanes, incomplete):
		return none, conflict("cannot undo the rewind of sink %s, because its destination was missing or incomplete when it was rewound", s.Name)
	}
	if again := redelivery(lanes); len(again.Spans) > 0 && sameRewind(lanes) {
		a, err := s.Ask(ctx, 0, Request{Sink: s.Name, Verb: find, Again: again})
		if err != nil {
			return none, err
		}
		if a.Absent || a.Repeats == sinks.RepeatsNone || a.Repeats == sinks.RepeatsNoTable {
			return none, conflict("cannot undo the rewind of sink %s, because its rows have been deleted and would remain missing: run `forebay sinks resume %[1]s` to restore them", s.Name)
		}
	}
	r := s.report(lanes, dryRun)
	r.Undo, r.To = true, batchList(len(lanes), func(k int) uint64 { return max(lanes[k].Cursor, lanes[k].Rewind.Had) })
	r.Warnings = append(r.Warnings, "The undo does not restore any rows that you have deleted. To restore them, rewind again.")
	if r.From != "" {
		r.Warnings = append(r.Warnings, "The log retains no records for this sink, so the sink will catch up from Kafka. Resume it before Kafka deletes records that it has not received.")
	}
	if dryRun {
		return r, nil
	}
	if _, err := s.all(ctx, Request{Verb: undo}); err != nil {
		return none, fmt.Errorf("%w. The undo is incomplete; run the command again", err)
	}
	return r, nil
}

// sameRewind tells whether one command has completed its rewind in all lanes.
func sameRewind(lanes []Answer) bool {
	return !slices.ContainsFunc(lanes, func(l Answer) bool {
		return l.Rewind.ID == "" || l.Rewind.ID != lanes[0].Rewind.ID || l.Rewind.Phase == destinations.Lowering
	})
}

// Release checks that a rewound sink may resume, and records that in all lanes. The caller has made
// the nodes reread the mapping, and ends the pause afterwards.
func (s Sink) Release(ctx context.Context, accepts api.SinkResumption) (report api.SinkResumed, _ error) {
	lanes, err := s.lookAtCompleteRewind(ctx)
	if err != nil {
		return report, err
	}
	for _, l := range lanes {
		if l.Rejected != "" {
			return report, s.errPreviousMapping(l.Rejected)
		}
	}
	q, err := s.releaseRequest(ctx, lanes, accepts, &report)
	if err != nil {
		return report, err
	}
	_, err = s.all(ctx, q)
	return report, err
}

// CheckRelease runs the checks of Release, and changes nothing. The nodes have not reread the
// mapping, so the caller passes the reason, if any, why they would reject it.
func (s Sink) CheckRelease(ctx context.Context, accepts api.SinkResumption, rejected error) (report api.SinkResumed, _ error) {
	lanes, err := s.lookAtCompleteRewind(ctx)
	if err != nil {
		return report, err
	}
	if rejected != nil {
		return report, s.errPreviousMapping(api.OneLine(rejected))
	}
	_, err = s.releaseRequest(ctx, lanes, accepts, &report)
	return report, err
}

// lookAtCompleteRewind surveys the lanes, and fails if a rewind or its undo was interrupted.
func (s Sink) lookAtCompleteRewind(ctx context.Context) ([]Answer, error) {
	lanes, err := s.all(ctx, Request{Verb: look})
	switch {
	case err != nil:
		return nil, err
	case slices.ContainsFunc(lanes, undoing):
		return nil, s.errUndoing()
	case !sameRewind(lanes):
		return nil, conflict("sink %s is only partly rewound: run the interrupted command again, or undo it with `forebay sinks rewind %[1]s --undo`", s.Name)
	}
	return lanes, nil
}

func (s Sink) errPreviousMapping(why string) error {
	return conflict("sink %s remains paused, because it would write with its previous mapping: %s", s.Name, why)
}

// releaseRequest checks the destination, and returns the request that releases the sink.
func (s Sink) releaseRequest(ctx context.Context, lanes []Answer, accepts api.SinkResumption, report *api.SinkResumed) (q Request, err error) {
	q = Request{Verb: release, ID: lanes[0].Rewind.ID, Anew: lanes[0].Rewind.Anew}
	if partlyResumed(lanes) { // the check has already passed, and new rows may be there
		return q, nil
	}
	q.Anew, err = s.check(ctx, lanes, accepts, report)
	return q, err
}

// check refuses repeats and holes that the operator has not accepted. anew is true if the table
// must be made again, or a backfill fills its hole.
func (s Sink) check(ctx context.Context, lanes []Answer, accepts api.SinkResumption, report *api.SinkResumed) (anew bool, err error) {
	q := Request{Sink: s.Name, Verb: find}
	if !accepts.AcceptRepeats {
		q.Again = redelivery(lanes)
	}
	a, err := s.Ask(ctx, 0, q)
	resume, rewind := "forebay sinks resume "+s.Name, "forebay sinks rewind "+s.Name
	again := s.commandFor(lanes)
	fills := err == nil && again.backfills() && slices.ContainsFunc(lanes, incomplete)
	why := "its destination may still contain the records that will be redelivered."
	dropped := a.Repeats == sinks.RepeatsNoTable
	if lanes[0].isNarrowed() && (dropped || a.Absent) {
		again.Topics = nil
		return false, conflict("the destination of sink %s is missing, so the other topics have to be redelivered too. "+
			"Restore the destination, or run %s", s.Name, again.to("oldest"))
	}
	switch {
	case err != nil && !accepts.AcceptRepeats:
		return false, fmt.Errorf("checking for rows that would be duplicated: %w. Try again, or skip the check with `%s --accept-repeats`", err, resume)
	case dropped && fromOldest(lanes), (dropped || a.Absent) && accepts.AcceptMissing:
		return true, nil
	case dropped:
		return false, conflict("the table of sink %s no longer exists, and %s has older records than the selected range. To restore those too, run %s. "+
			"To continue without the older rows, run `%s --accept-missing`",
			s.Name, again.source(), again.to("oldest"), resume)
	case a.Absent:
		return false, conflict("the database of sink %s is missing or empty: check that its disk is mounted. "+
			"If the database is permanently lost, run `%s --accept-missing` to fill a new one", s.Name, resume)
	case fills && !fromOldest(lanes) && !accepts.AcceptMissing:
		return false, conflict("the destination of sink %s is missing records that may be older than this backfill. To restore those too, run %s. "+
			"To continue without them, run `%s --accept-missing`",
			s.Name, again.to("oldest"), resume)
	case a.Repeats == sinks.RepeatsReplace && !accepts.AcceptRepeats && !accepts.AcceptMissing:
		adviser := s.newAdviser(ctx, again.RewindOrder)
		err := adviser.checkResume(ctx, lanes)
		report.Warnings = adviser.warnings
		return fills, err
	case len(q.Again.Spans) == 0, a.Repeats == sinks.RepeatsNone, a.Repeats == sinks.RepeatsReplace:
		return fills, nil
	case lanes[0].Rewind.Repair != "" && lanes[0].Rewind.Command != "":
		why = "its repair was interrupted, and its table may still have the old rows. To finish the repair, run `" + lanes[0].Rewind.Command + "` again."
	case a.Repeats == sinks.RepeatsFound:
		why = fmt.Sprintf("its table still contains rows that would be duplicated. Delete them first; %s prints the statement again.", again)
	case a.Repeats == sinks.RepeatsPossible:
		why = "its table may already contain rows for the records that will be redelivered, so those records would be counted twice."
	}
	return false, conflict("sink %s remains paused: %s To resume it anyway, run `%s --accept-repeats`. To undo the rewind, run `%s --undo`", s.Name, why, resume, rewind)
}
