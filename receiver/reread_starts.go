package receiver

import (
	"context"
	"time"

	"forebay/internal/base/preflight"
)

// StartQuery is the argument of [Rereader.Starts]. Topics have Kafka's names.
type StartQuery struct {
	Topics []string
	// Logged has the next offsets that the log has for the receiver, by topic and partition.
	Logged map[string]map[int32]int64
	// HasGroup is false if the cluster has no coordinator for the group. Looking for one would make
	// Kafka create its topic of offsets.
	HasGroup bool
}

// Starts predicts where a receiver with the Rereader's settings would start each partition.
func (r *Rereader) Starts(ctx context.Context, q StartQuery) ([]preflight.PartitionStart, error) {
	extents, err := r.Extents(ctx, q.Topics, func(string, int32) bool { return true }, r.start.at)
	if err != nil {
		return nil, err
	}
	starts := make([]preflight.PartitionStart, len(extents))
	for i, e := range extents {
		starts[i] = preflight.PartitionStart{Topic: e.Topic, Partition: e.Partition}
		starts[i].Offset, starts[i].Reason = r.start.withoutGroup(e, q.Logged)
	}
	if isFormation := len(q.Logged) == 0; isFormation && q.HasGroup && len(starts) > 0 {
		if err := r.inherit(ctx, starts); err != nil {
			return nil, err
		}
	}
	for i, e := range extents {
		s := &starts[i]
		s.Records = max(0, e.End-max(s.Offset, e.Oldest))
		s.OutOfRange = s.Offset < e.Oldest || (s.Offset > e.End && !r.committed) // End may be an open transaction
	}
	return starts, nil
}

func (r *Rereader) inherit(ctx context.Context, starts []preflight.PartitionStart) error {
	keys := make([]key, len(starts))
	for i, s := range starts {
		keys[i] = key{Topic: s.Topic, Partition: s.Partition}
	}
	commits, err := r.client.Commits(ctx, keys)
	for i, p := range keys {
		c, isCommitted := commits[p]
		if _, isOwn := parsePulse(c.Metadata); isOwn {
			preflight.MarkOwn(&starts[i])
		}
		switch safe := safeOffset(c); {
		case !isCommitted:
		case safe >= 0 && safe < c.Offset && !r.start.inheritsCommitted:
			starts[i].Offset, starts[i].Reason = safe, preflight.FromSafe
		default:
			starts[i].Offset, starts[i].Reason = c.Offset, preflight.FromCommitted
		}
	}
	return err
}

// startRules are the settings that choose a partition's first offset.
type startRules struct {
	from              string
	at                time.Time
	inheritsCommitted bool
}

// withoutGroup returns the first offset of a partition for which the group has none.
func (s startRules) withoutGroup(e Extent, logged map[string]map[int32]int64) (int64, preflight.StartReason) {
	isFormation, isTopicKnown := len(logged) == 0, logged[e.Topic] != nil
	first := firstOffset(isFormation, isTopicKnown, -1, e.Oldest, e.End, s.from)
	switch next, isLogged := logged[e.Topic][e.Partition]; {
	case isLogged:
		return next, preflight.FromLog
	case !s.at.IsZero() && !isTopicKnown:
		return e.AtTime, preflight.FromTime
	case !isFormation:
		return first, preflight.FromAdded
	case s.from == Latest:
		return first, preflight.FromLatest
	}
	return first, preflight.FromEarliest
}
