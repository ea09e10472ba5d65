package status

import (
	"context"
	"errors"
	"math"
	"slices"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/receiver"
	"forebay/replicate"
)

// Lists answers the requests that need the leaders of the lanes: for parked records, gaps, the lag
// and the history of the configuration. All fields are required.
type Lists struct {
	Lanes *lanes.Set
	// StoredHistory reads the changes of the configuration from this node's copy of the log.
	StoredHistory func() ([]api.ConfigEvent, error)
}

// laneReader reads one lane for [Lists] and for the web UI.
type laneReader struct {
	*lanes.Lane
	lists *Lists
}

var (
	laneGaps   = forward.New("gaps", laneReader.allGaps)
	laneParked = forward.New("parked", func(local laneReader, _ context.Context, _ struct{}) ([]api.Parked, error) {
		return local.parked(), nil
	})
	parkedRecord = forward.New("parkedRecord", laneReader.parkedRecord)
)

func (v *Lists) lane(local *lanes.Lane) laneReader { return laneReader{local, v} }

func (v *Lists) router() lanes.Router[laneReader] { return lanes.NewRouter(v.Lanes, v.lane) }

// Serve offers the operations of [laneReader] to the other nodes.
func (v *Lists) Serve() {
	v.router().Serve(laneGaps, gapList.led, laneParked, parkedList.led, parkedRecord, laneLag, configHistory, oneBatch, filledColumns, laneTables)
}

var parkedList = longList[api.Parked]{
	led: forward.New("parkedPage", laneReader.parkedPage),
	own: laneReader.parkedPage,
	// A leader of 0.2 would build the whole list for each reader. This node's copy has the same
	// records a moment later.
	old: func(local laneReader, _ context.Context) (pager[api.Parked], error) { return local.parkedPage, nil },
}

// ListParked lists the parked records.
func (v *Lists) ListParked(ctx context.Context, part api.Part) (api.List[api.Parked], error) {
	return parkedList.open(ctx, v, part)
}

// parkedPage is a pager over this node's copy of the lane.
func (local laneReader) parkedPage(_ context.Context, after uint64) ([]api.Placed[api.Parked], error) {
	l, _, err := local.Opened()
	if err != nil {
		return nil, err
	}
	refs := l.ParkedAfter(after, PageItems)
	page := make([]api.Placed[api.Parked], len(refs))
	for i, p := range refs {
		page[i] = api.Placed[api.Parked]{Place: api.Place{Lane: local.Number, At: p.ID}, Item: shownParked(p.Parked)}
	}
	return page, nil
}

// parked is the lane's whole list, for a node of 0.2. Quotes are redacted, because that node would
// show them to everybody.
func (local laneReader) parked() []api.Parked {
	l, _ := local.View()
	if l == nil {
		return nil
	}
	var list []api.Parked
	for _, p := range l.Parked() {
		shown := shownParked(p.Parked)
		shown.Reason = record.Redact(shown.Reason)
		list = append(list, shown)
	}
	return list
}

func shownParked(p record.Parked) api.Parked {
	return api.Parked{
		ID: p.ID, Lane: p.Batch.Lane, Sink: p.Sink, Batch: p.Batch.String(), Topic: p.Record.Topic, Partition: p.Record.Partition,
		Offset: p.Record.Offset, Reason: record.MarkedReason(p.Reason), Bytes: p.Bytes, At: millis(p.At),
	}
}

// ParkedRecord reads one parked record. It asks the leader, which knows first of discards. If the
// leader cannot answer, it reads this node's copy.
func (v *Lists) ParkedRecord(ctx context.Context, lane uint32, id uint64) (record.Record, error) {
	local, err := v.Lanes.At(lane)
	if err != nil {
		return record.Record{}, err
	}
	asking, cancel := context.WithTimeout(ctx, v.Lanes.AskTimeout())
	defer cancel()
	if found, err := parkedRecord.Call(asking, v.router(), lane, id); err == nil || errors.Is(err, api.ErrNotFound) || errors.Is(err, record.ErrReleased) {
		return found, err
	}
	return v.lane(local).parkedRecord(ctx, id)
}

func (local laneReader) parkedRecord(ctx context.Context, id uint64) (record.Record, error) {
	l, _, err := local.Opened()
	if err != nil {
		return record.Record{}, err
	}
	if _, ok := l.ParkedRecord(id); !ok {
		return record.Record{}, forward.Refuse(api.ErrNotFound, "parked record %s does not exist", local.ParkedID(id))
	}
	_, found, err := l.ReadParked(ctx, id)
	if err != nil {
		return record.Record{}, local.CompleteError(err)
	}
	return *found, nil
}

// reasonUnkeepable marks a partition that waits before a record that the log cannot keep. After
// the skip, the gap's reason is "skipped".
const reasonUnkeepable = "unkeepable"

// reasonRewound marks a partition that went back, because Kafka lost records that had been read.
const reasonRewound = "rewound"

func rewindReason(l *replicate.Lane, r record.Rewound) string {
	if receiver.WasSetBack(l.Value, r) {
		return api.ReasonSetBack
	}
	return reasonRewound
}

// A lane's list of gaps has four sections: recorded gaps, rewinds, gaps of backfills, and
// partitions that wait. The place of an item is the start of its section plus its number in it, from 1.
const (
	rewindsAt   = 1e15
	backfillsAt = 1.5e15
	waitingAt   = 2e15
)

var gapList = longList[api.Gap]{
	led: forward.New("gapsPage", laneReader.gapsPage),
	own: func(local laneReader, _ context.Context, after uint64) ([]api.Placed[api.Gap], error) {
		l, _, err := local.Opened()
		if err != nil {
			return nil, err
		}
		return local.gapsAfter(l, nil, after, PageItems), nil
	},
	old: laneReader.oldLeadersGaps,
}

// ListGaps lists recorded gaps, records that Kafka lost after they were read, and partitions that
// wait before a gap.
func (v *Lists) ListGaps(ctx context.Context, part api.Part) (api.List[api.Gap], error) {
	return gapList.open(ctx, v, part)
}

// gapsPage is the leader's pager: only the leader knows which partitions wait.
func (local laneReader) gapsPage(_ context.Context, after uint64) ([]api.Placed[api.Gap], error) {
	l, lead, err := local.Leading()
	if err != nil {
		return nil, err
	}
	return local.gapsAfter(l, local.waitingGaps(lead), after, PageItems), nil
}

// allGaps is the lane's whole list, for a node of 0.2.
func (local laneReader) allGaps(context.Context, struct{}) ([]api.Gap, error) {
	l, lead, err := local.Leading()
	if err != nil {
		return nil, err
	}
	var all []api.Gap
	for _, g := range local.gapsAfter(l, local.waitingGaps(lead), 0, math.MaxInt) {
		all = append(all, g.Item)
	}
	return all, nil
}

// oldLeadersGaps asks a leader of 0.2 which partitions wait, and reads the rest from this node's
// copy.
func (local laneReader) oldLeadersGaps(ctx context.Context) (pager[api.Gap], error) {
	told, err := laneGaps.Call(ctx, local.lists.router(), local.Number, struct{}{})
	if err != nil {
		return nil, err
	}
	waiting := slices.Clone(slices.DeleteFunc(told, func(g api.Gap) bool { return !g.Pending }))
	return func(_ context.Context, after uint64) ([]api.Placed[api.Gap], error) {
		l, _, err := local.Opened()
		if err != nil {
			return nil, err
		}
		return local.gapsAfter(l, waiting, after, PageItems), nil
	}, nil
}

// gapsAfter lists up to limit items that follow a place.
func (local laneReader) gapsAfter(l *replicate.Lane, waiting []api.Gap, after uint64, limit int) []api.Placed[api.Gap] {
	var page []api.Placed[api.Gap]
	add := func(at uint64, g api.Gap) {
		if at > after && len(page) < limit {
			page = append(page, api.Placed[api.Gap]{Place: api.Place{Lane: local.Number, At: at}, Item: g})
		}
	}
	gaps, before := l.GapsAfter(after, limit)
	for i, g := range gaps {
		add(before+uint64(i)+1, api.Gap{
			Lane: local.Number, Topic: g.Topic, Partition: g.Partition, First: g.First, Last: g.Last, Reason: g.Reason.String(), At: new(millis(g.At)),
		})
	}
	before = max(after, rewindsAt)
	for i, r := range l.RewoundAfter(before-rewindsAt, limit-len(page)) {
		add(before+uint64(i)+1, api.Gap{
			Lane: local.Number, Topic: r.Topic, Partition: r.Partition, First: r.First, Last: r.Last, Reason: rewindReason(l, r), At: new(millis(r.At)), Rewound: true,
		})
	}
	for i, g := range backfillGaps(local.Number, l) {
		add(backfillsAt+uint64(i)+1, g)
	}
	for i, g := range waiting {
		add(waitingAt+uint64(i)+1, g)
	}
	return page
}

// waitingGaps lists the partitions that wait for an operator.
func (local laneReader) waitingGaps(lead *lanes.Lead) []api.Gap {
	var list []api.Gap
	for _, p := range lead.Intake.Status().Partitions {
		switch p.State {
		case receiver.StateBlocked:
			list = append(list, api.Gap{Lane: local.Number, Topic: p.Topic, Partition: p.Partition, First: p.Blocking, Last: p.BlockingLast, Reason: reasonUnkeepable, Pending: true})
		case receiver.StateOutOfRange:
			gap := api.Gap{Lane: local.Number, Topic: p.Topic, Partition: p.Partition, First: p.Next, Last: p.Oldest - 1, Reason: record.AdvanceExpired.String(), Pending: true}
			if p.Next > p.End {
				gap.First, gap.Last, gap.Reason = p.End, p.Next-1, record.AdvanceTruncated.String()
			}
			// A partition that was just skipped may still be listed as out of range.
			if gap.First <= gap.Last {
				list = append(list, gap)
			}
		}
	}
	return list
}
