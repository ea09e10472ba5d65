package backfill

import (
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
		described, err := receiver.DescribeTopics(ctx, from, []string{"cleanup.policy", "retention.ms", "retention.bytes"})
		if err != nil {
			return nil, errAsking(&from, err)
		}
		for _, t := range described {
			all[record.LogTopic(from.Prefix, t.Name)] = retentionOf(t.Config)
		}
	}
	return all, nil
}

func retentionOf(config map[string]string) Retention {
	policy := config["cleanup.policy"]
	r := Retention{Compacted: strings.Contains(policy, "compact")}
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

// SafeStart returns the zero time unless some of the records are about to expire. Otherwise it returns a
// timestamp from which on they are not, with enough to spare for an operator to repeat a command.
func (r Retentions) SafeStart(timestamps map[positions.Partition]int64, now time.Time) (start time.Time) {
	const longestMargin, marginShare = time.Hour, 10
	for p, ms := range timestamps {
		keeps := r[p.Topic].Time
		margin := min(longestMargin, keeps/marginShare)
		if keeps == 0 || ms <= 0 || time.UnixMilli(ms).Add(keeps).Sub(now) > margin {
			continue
		}
		if safe := now.Add(2*margin - keeps).Truncate(time.Second).UTC(); safe.After(start) {
			start = safe
		}
	}
	return start
}
