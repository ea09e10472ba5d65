package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/intake"
	"forebay/internal/api"
	"forebay/internal/record"
)

var laneLag = forward.New("lag", laneReader.lag)

// lagTimeout bounds a receiver's questions to Kafka. Even after a wait for an election, the answer
// then arrives before the command times out. So the sum ignores cluster.electionTimeout.
const lagTimeout = 5 * time.Second

// Lag asks the leaders of all lanes at once.
func (v *Lists) Lag(ctx context.Context) (api.Lag, error) {
	if _, err := v.Lanes.At(0); err != nil {
		return api.Lag{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, lagTimeout+forward.ElectionWait+time.Second)
	defer cancel()
	parts := make([]api.Lag, len(v.Lanes.All()))
	var asking sync.WaitGroup
	for k := range parts {
		asking.Go(func() {
			var err error
			if parts[k], err = laneLag.Retry(ctx, v.router(), uint32(k), struct{}{}); err != nil {
				parts[k].Problems = []string{fmt.Sprintf("failed to list the partitions of lane %d: %v", k, err)}
			}
		})
	}
	asking.Wait()
	return joinLags(parts), nil
}

func joinLags(parts []api.Lag) api.Lag {
	all := api.Lag{Partitions: []api.PartitionLag{}, Problems: []string{}}
	for _, part := range parts {
		all.Partitions, all.Problems = append(all.Partitions, part.Partitions...), append(all.Problems, part.Problems...)
	}
	slices.SortFunc(all.Partitions, func(a, b api.PartitionLag) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	slices.Sort(all.Problems)
	all.Problems = slices.Compact(all.Problems)
	return all
}

func (local laneReader) lag(ctx context.Context, _ struct{}) (api.Lag, error) {
	_, lead, err := local.Leading()
	if err != nil {
		return api.Lag{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	sources := lead.Intake.Sources
	parts := make([]api.Lag, len(sources))
	var asking sync.WaitGroup
	for i, s := range sources {
		asking.Go(func() { parts[i] = lagOf(ctx, s, local.Number) })
	}
	asking.Wait()
	return joinLags(parts), nil
}

func lagOf(ctx context.Context, s *intake.Source, lane uint32) (part api.Lag) {
	list, err := s.Lag(ctx)
	if err != nil {
		part.Problems = []string{fmt.Sprintf("cannot determine the lag of receiver %s: %v", s.Name, err)}
	}
	for _, l := range list {
		p := api.PartitionLag{
			Receiver: s.Name, Topic: record.LogTopic(s.Prefix(), l.Topic), Partition: l.Partition, Lane: lane,
			Next: l.Next, End: l.End, Lag: -1, State: l.State, Oldest: Instant(l.Waiting),
		}
		switch {
		case l.Next >= 0 && l.End >= 0:
			p.Lag = max(l.End-l.Next, 0)
		case err == nil:
			part.Problems = append(part.Problems, fmt.Sprintf("cannot determine the lag of some partitions of %s; run `forebay status` to see why", p.Topic))
		}
		if p.Oldest != nil {
			p.AgeSeconds = max(time.Since(l.Waiting).Round(time.Millisecond).Seconds(), 0)
		}
		part.Partitions = append(part.Partitions, p)
	}
	return part
}
