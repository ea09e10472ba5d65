package status

import (
	"context"
	"errors"
	"iter"
	"math"
	"sync"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/replicate/peer"
)

// PageItems bounds the items per lane that one reader holds in memory, here and at the leader.
const PageItems = 1000

// A pager gives up to PageItems items that follow a place. A shorter page ends the list.
type pager[T any] func(ctx context.Context, after uint64) ([]api.Placed[T], error)

// longList is a list of which each lane has a part.
type longList[T any] struct {
	// led gives a page as the lane's leader knows it.
	led forward.Op[laneReader, uint64, []api.Placed[T]]
	// own gives a page from this node's copy of the lane.
	own func(laneReader, context.Context, uint64) ([]api.Placed[T], error)
	// old stands in for a leader of 0.2, which knows no pages.
	old func(laneReader, context.Context) (pager[T], error)
}

// laneList is one lane's part of a list that is being read.
type laneList[T any] struct {
	page []api.Placed[T]
	more pager[T]
}

// open asks all lanes for their first page, so it is known at once whether the list is complete.
// If a lane's leader cannot be asked, this node's copy is listed.
func (l longList[T]) open(ctx context.Context, v *Lists, part api.Part) (api.List[T], error) {
	if _, err := v.Lanes.At(0); err != nil {
		return api.List[T]{}, err
	}
	first, cancel := context.WithTimeout(ctx, v.Lanes.AskTimeout())
	defer cancel()
	localLanes := v.Lanes.All()
	lanes, unasked := make([]laneList[T], len(localLanes)), make([]error, len(localLanes))
	var asking sync.WaitGroup
	for k, local := range localLanes {
		if !part.Wants(api.Place{Lane: local.Number, At: math.MaxUint64}) {
			continue
		}
		var after uint64
		if local.Number == part.After.Lane {
			after = part.After.At
		}
		asking.Go(func() { lanes[k], unasked[k] = l.begin(first, v.lane(local), after) })
	}
	asking.Wait()
	list := api.List[T]{Items: itemsOf(ctx, lanes)}
	if err := errors.Join(unasked...); err != nil {
		list.Lacks = forward.Refuse(api.ErrNotLeader, "the list may be incomplete: %s", api.OneLine(err))
	}
	return list, nil
}

// begin gets a lane's first page. An error says why the page does not come from the leader.
func (l longList[T]) begin(ctx context.Context, local laneReader, after uint64) (lane laneList[T], err error) {
	lane.more = func(ctx context.Context, after uint64) ([]api.Placed[T], error) {
		ctx, cancel := context.WithTimeout(ctx, forward.ElectionWait+local.lists.Lanes.AskTimeout())
		defer cancel()
		return l.led.Retry(ctx, local.lists.router(), local.Number, after)
	}
	lane.page, err = l.led.Call(ctx, local.lists.router(), local.Number, after)
	if errors.Is(err, peer.ErrUnknownKind) {
		if lane.more, err = l.old(local, ctx); err == nil {
			lane.page, err = lane.more(ctx, after)
		}
	}
	if err != nil {
		lane.more = l.ownPages(local)
		lane.page, _ = lane.more(ctx, after) // a closed copy has nothing to add to err
	}
	return lane, err
}

func (l longList[T]) ownPages(local laneReader) pager[T] {
	return func(ctx context.Context, after uint64) ([]api.Placed[T], error) { return l.own(local, ctx, after) }
}

// itemsOf yields the items of all lanes. It fetches a page only after the previous one is used up.
func itemsOf[T any](ctx context.Context, lanes []laneList[T]) iter.Seq2[api.Placed[T], error] {
	return func(yield func(api.Placed[T], error) bool) {
		for k := range lanes {
			for lane := &lanes[k]; len(lane.page) > 0; {
				page := lane.page
				lane.page = nil
				for _, item := range page {
					if !yield(item, nil) {
						return
					}
				}
				if len(page) < PageItems {
					break
				}
				var err error
				if lane.page, err = lane.more(ctx, page[len(page)-1].Place.At); err != nil {
					yield(api.Placed[T]{}, err)
					return
				}
			}
		}
	}
}
