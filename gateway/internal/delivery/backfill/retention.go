package backfill

import (
	"cmp"
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/receiver"
)

// Retention says how Kafka cleans a topic up.
type Retention struct {
	Compacted bool
	// Tombstones is how long a compacted topic keeps them.
	Tombstones time.Duration
	// Time is 0 if records do not expire by their age. BySize says that they may go earlier.
	Time   time.Duration
	BySize bool
}

// Retentions holds that of some topics, by the log's names.
type Retentions map[string]Retention

// Retentions asks for the topics of some offsets. That needs the right DescribeConfigs.
func (k *Kafka) Retentions(ctx context.Context, of positions.Offsets) (Retentions, error) {
	all := Retentions{}
	for _, from := range k.sources {
		from.Topics, from.Pattern = topicsOf(from.Prefix, of), nil
		described, err := receiver.DescribeTopics(ctx, from, []string{"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms"})
		if err != nil {
			return nil, errAsking(&from, err)
		}
		for _, t := range described {
			all[record.LogTopic(from.Prefix, t.Name)] = retentionOf(t.Config)
		}
	}
	return all, nil
}

// defaultTombstones is Kafka's default for delete.retention.ms.
const defaultTombstones = 24 * time.Hour

func retentionOf(config map[string]string) Retention {
	policy := config["cleanup.policy"]
	r := Retention{Compacted: strings.Contains(policy, "compact")}
	if r.Compacted {
		r.Tombstones = defaultTombstones
		if ms, err := strconv.ParseInt(config["delete.retention.ms"], 10, 64); err == nil {
			r.Tombstones = time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
		}
	}
	if r.Compacted && !strings.Contains(policy, "delete") {
		return r
	}
	ms, _ := strconv.ParseInt(config["retention.ms"], 10, 64)
	if ms > 0 && ms < math.MaxInt64/int64(time.Millisecond) {
		r.Time = time.Duration(ms) * time.Millisecond
	}
	size, _ := strconv.ParseInt(config["retention.bytes"], 10, 64)
	r.BySize = size > 0
	return r
}

// Expiry returns when Kafka may delete the first of some records for its age, or the zero time.
// timestamps is a result of [Kafka.Timestamps].
func (r Retentions) Expiry(timestamps map[positions.Partition]int64) (first time.Time) {
	for p, ms := range timestamps {
		keeps := r[p.Topic].Time
		if keeps == 0 || ms <= 0 {
			continue
		}
		if at := time.UnixMilli(ms).Add(keeps).UTC(); first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first
}

// Edge says how close some offsets are to being deleted by Kafka.
type Edge struct {
	// SafeFrom is zero unless some records are about to expire for their age. It is a timestamp from which
	// on they are not, with enough to spare for an operator to repeat a command.
	SafeFrom time.Time `json:"safeFrom,omitzero"`
	// Full names a topic that sets retention.bytes, and whose next deletion would take some of the offsets.
	Full string `json:"full,omitempty"`
}

// Join returns the edge of two sets of offsets.
func (e Edge) Join(other Edge) Edge {
	if other.SafeFrom.After(e.SafeFrom) {
		e.SafeFrom = other.SafeFrom
	}
	e.Full = cmp.Or(e.Full, other.Full)
	return e
}

// EdgeOf asks the brokers' time index, because a quota or tiered storage can delay the records themselves.
func (k *Kafka) EdgeOf(ctx context.Context, first positions.Offsets, retentions Retentions) (edge Edge, _ error) {
	const longestMargin, marginShare = time.Hour, 10
	groups := map[Retention]positions.Offsets{}
	for p, at := range first {
		r := retentions[p.Topic]
		if groups[r] == nil {
			groups[r] = positions.Offsets{}
		}
		groups[r][p] = at
	}
	now := time.Now()
	for r, group := range groups {
		margin := min(longestMargin, r.Time/marginShare)
		var expiring time.Time
		if limit := now.Add(margin - r.Time); r.Time > 0 && limit.Unix() > 0 {
			expiring = limit
		}
		extents, err := k.extentsAt(ctx, group, expiring)
		if err != nil {
			return edge, err
		}
		for p, has := range extents {
			if has.AtTime > max(group[p].Next, has.Oldest) {
				edge = edge.Join(Edge{SafeFrom: expiring.Add(margin).Truncate(time.Second).UTC()})
			}
			if r.BySize && has.Oldest > 0 && group[p].Next <= has.Oldest {
				edge = edge.Join(Edge{Full: p.Topic})
			}
		}
	}
	return edge, nil
}
