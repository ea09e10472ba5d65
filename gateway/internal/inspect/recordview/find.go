package recordview

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/internal/record"
)

const (
	// findTime is how long one request of a search starts on further blocks and matches.
	findTime = time.Second
	// findTimeout ends a request that is still in one block, because its expression is too expensive.
	findTimeout = 20 * time.Second
)

// filter selects records. An error means that it cannot decide about this record.
type filter interface {
	Matches(ctx context.Context, rec *record.Record) (bool, error)
}

// Find continues a search from the newest records to the oldest, and traces each match. It returns
// after about a second, with the position from which the next call resumes.
func (r *Reader) Find(ctx context.Context, q api.SearchQuery) (api.Search, error) {
	logs, err := r.node.Logs()
	if err != nil {
		return api.Search{}, err
	}
	f := finder{reader: r, viewer: r.viewer(q.Decode), query: q, answer: api.Search{Matches: []api.Trace{}}, until: time.Now().Add(r.findTime)}
	if err := f.prepareFilters(logs); err != nil {
		return api.Search{}, err
	}
	if err := f.prepareLanes(ctx, logs); err != nil {
		return api.Search{}, err
	}
	if err := f.run(ctx); err != nil {
		return api.Search{}, err
	}
	f.report(logs)
	return f.answer, nil
}

// finder builds the response to one request of a search.
type finder struct {
	reader *Reader
	viewer viewer
	query  api.SearchQuery
	// chosen selects the topics, and is nil for all of them.
	chosen  func(topic string) bool
	filters []filter
	lanes   []*descent
	until   time.Time
	answer  api.Search
}

func (f *finder) prepareFilters(logs []Log) error {
	if topic := f.query.Topic; topic != "" {
		f.chosen = record.SelectTopics([]string{topic})
		if !slices.ContainsFunc(logs, func(l Log) bool { return slices.ContainsFunc(l.Topics(), f.chosen) }) {
			return forward.Refuse(api.ErrInvalid, "the log does not contain topic %q", topic)
		}
	}
	catalog := f.reader.catalog()
	if f.query.Key != "" {
		f.filters = append(f.filters, catalog.NewDecoder().NewKeyFilter(f.query.Key))
	}
	if f.query.Where != "" {
		condition, err := catalog.NewCondition(f.query.Where)
		if err != nil {
			return forward.Refuse(api.ErrInvalid, "invalid expression: %s; expected a condition such as `row.id == 4711`", api.OneLine(err))
		}
		f.filters = append(f.filters, condition)
	}
	return nil
}

func (f *finder) prepareLanes(ctx context.Context, logs []Log) (err error) {
	var places []place
	if f.query.After != "" {
		if places, err = parsePlaces(f.query.After, logs); err != nil {
			return err
		}
	}
	period := period{since: math.MinInt64, until: math.MaxInt64}
	if !f.query.Since.IsZero() {
		period.since = f.query.Since.UnixMilli()
	}
	if !f.query.Until.IsZero() {
		period.until = f.query.Until.UnixMilli()
	}
	for k, log := range logs {
		d := newDescent(newLane(ctx, uint32(k), log), period, f.chosen)
		if places != nil {
			d.at = places[k]
		}
		if d.at.index > d.AppliedIndex() {
			return d.failure(errors.New("this node's copy is behind that of the node on which the search began"))
		}
		d.load()
		f.lanes = append(f.lanes, d)
	}
	return nil
}

// run makes some progress even if the time is already over.
func (f *finder) run(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	for d := f.newestLane(); d != nil; d = f.newestLane() {
		if err := f.step(ctx, limited, d); err != nil {
			return err
		}
		if f.isSpent() {
			break
		}
	}
	return nil
}

func (f *finder) isSpent() bool {
	return len(f.answer.Matches) >= f.query.Limit || !time.Now().Before(f.until)
}

// newestLane returns the lane whose next batch is the newest, or nil if the search is complete.
func (f *finder) newestLane() (newest *descent) {
	for _, d := range f.lanes {
		if !d.isDone() && (newest == nil || d.cutAt > newest.cutAt) {
			newest = d
		}
	}
	return newest
}

// step searches one entry of a lane within the limited context, and then traces its matches.
func (f *finder) step(ctx, limited context.Context, d *descent) error {
	hits, err := f.inEntry(limited, d)
	switch {
	case err == nil:
	case d.at.seq < d.FirstSeq(): // retention has overtaken the search, which report mentions
		d.finish()
		return nil
	case ctx.Err() == nil && limited.Err() != nil:
		return forward.Refuse(api.ErrConflict, "the search timed out after %v within one block of batch %s: simplify the expression", findTimeout, short(d.id(d.at.seq)))
	default:
		return d.failure(err)
	}
	for _, h := range slices.Backward(hits) {
		if err := f.addMatch(ctx, h.id, d.id(d.at.seq)); err != nil {
			return err
		}
		if d.at.passed = h.number; f.isSpent() {
			return nil
		}
	}
	d.descend()
	return nil
}

// hit is a matching record, and its number within its block.
type hit struct {
	id     record.RecordID
	number uint64
}

// inEntry returns the last matches of a block that fit the limit and have not been reported.
func (f *finder) inEntry(ctx context.Context, d *descent) (hits []hit, _ error) {
	b, err := d.block()
	if err != nil || b.entry == nil {
		return nil, err
	}
	counts := &f.answer.SearchCounts
	isResumed := d.at.passed > 0
	if isResumed { // an earlier request has counted the whole block
		counts = new(api.SearchCounts)
	}
	var number uint64
	err = d.records(b, f.chosen, func(rec *record.Record) error {
		number++
		isReported := isResumed && number >= d.at.passed
		if !isReported && f.matches(ctx, rec, counts) {
			hits = append(hits, hit{record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}, number})
			hits = hits[max(0, len(hits)+len(f.answer.Matches)-f.query.Limit):]
		}
		return ctx.Err()
	})
	return hits, err
}

func (f *finder) matches(ctx context.Context, rec *record.Record, counts *api.SearchCounts) bool {
	counts.Searched++
	if f.query.Key != "" && len(rec.Key) == 0 {
		counts.Keyless++
		return false
	}
	for _, filter := range f.filters {
		matches, err := filter.Matches(ctx, rec)
		if err != nil {
			if counts.Unchecked++; counts.WhyUnchecked == "" {
				counts.WhyUnchecked = fmt.Sprintf("%s/%d@%d: %s", rec.Topic, rec.Partition, rec.Offset, record.Shorten(api.OneLine(err), maxReason))
			}
		}
		if !matches {
			return false
		}
	}
	return true
}

// addMatch leaves out the other batches that have the same offset, because their records may differ.
// If such a record matches too, the search reaches it separately.
func (f *finder) addMatch(ctx context.Context, id record.RecordID, in record.BatchID) error {
	trace, err := f.reader.trace(ctx, id, f.viewer)
	trace.Passages = slices.DeleteFunc(trace.Passages, func(p api.Passage) bool { return p.As == "" && p.Batch != in.String() })
	f.answer.Matches = append(f.answer.Matches, trace)
	return err
}

// report adds how far the search has come, and what it cannot cover.
func (f *finder) report(logs []Log) {
	var places []place
	var passed, all uint64
	for _, d := range f.lanes {
		places = append(places, d.at)
		passed, all = passed+d.passedEntries(), all+d.entries()
		f.answer.Warnings = append(f.answer.Warnings, d.warnings()...)
	}
	d := f.newestLane()
	if d == nil {
		f.answer.Progress = 1
		f.answer.Warnings = append(f.answer.Warnings, f.warningsOfAge()...)
		return
	}
	f.answer.Next = formatPlaces(places, logs)
	f.answer.Progress = float64(passed) / float64(max(all, 1))
	if d.cutAt != stillOpen {
		f.answer.Reached = new(time.UnixMilli(d.cutAt).UTC())
	}
}

// warningsOfAge says if the period begins before the log. A log that has discarded nothing is
// mentioned only if the request names a time before it.
func (f *finder) warningsOfAge() []string {
	var from int64
	for _, d := range f.lanes {
		since, isWhole := d.Reach()
		namesEarlierTime := !f.query.Since.IsZero() || d.period.until <= since
		if d.period.since < since && (!isWhole || namesEarlierTime) {
			from = max(from, since)
		}
	}
	if from == 0 {
		return nil
	}
	return []string{"the log goes back only to " + moment(from) + ", so older records were not searched, even if they are still parked"}
}
