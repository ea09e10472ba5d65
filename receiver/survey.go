package receiver

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// Survey is what Kafka knows of a receiver's partitions, and of the gateway that has read them.
type Survey struct {
	// Cluster is the id of the Kafka cluster, or "".
	Cluster    string
	Partitions []SurveyedPartition
	// LogID is the log of the gateway that has committed last, or "".
	LogID string
	// Stopped says that the last commit of each of its lanes was that of an orderly stop.
	Stopped bool
	// LastCommits has the time of each lane's last commit, in Unix milliseconds of its own clock.
	LastCommits map[uint32]int64
}

// SurveyedPartition is one partition of a Survey. Topic is Kafka's name.
type SurveyedPartition struct {
	Topic     string
	TopicID   record.TopicID
	Partition int32
	// Oldest is the first offset that Kafka has, and End is the high watermark.
	Oldest, End int64
	// AtStart is the first offset at Config.StartAt or later. Without that it is Oldest.
	AtStart int64
	// Committed is the group's offset, and Safe is the safe offset that it carries. Each is -1 if
	// there is none.
	Committed, Safe int64
}

// CommitSilence is how long a gateway must not commit before it counts as stopped.
const CommitSilence = pulseSilence

// TakeSurvey asks Kafka, without joining the group. Every partition must have a leader.
func TakeSurvey(ctx context.Context, cfg Config) (Survey, error) {
	cfg = cfg.withDefaults()
	k, err := cfg.connect(ctx)
	if err != nil {
		return Survey{}, err
	}
	defer k.Close()
	topics, err := cfg.selectedTopics(ctx, k)
	if err != nil {
		return Survey{}, fmt.Errorf("fetching topic metadata: %w", err)
	}
	for topic, why := range topics.Missing {
		if !errors.Is(why, kerr.UnknownTopicOrPartition) {
			return Survey{}, fmt.Errorf("topic %s: %w", topic, why)
		}
	}
	s, keys := Survey{Cluster: topics.Cluster}, topology{Metadata: topics}.lane(0, 1)
	if len(keys) == 0 {
		return s, nil
	}
	commits, err := k.Commits(ctx, keys)
	if err != nil {
		return s, err
	}
	ranges, err := k.Ranges(ctx, keys, cfg.IsolationLevel == ReadCommitted)
	if err != nil {
		return s, err
	}
	timed, err := cfg.offsetsAtStart(ctx, k, ranges, keys)
	if err != nil {
		return s, err
	}
	for _, p := range keys {
		in, answered := ranges[p]
		if !answered {
			return s, fmt.Errorf("%s has no leader", p)
		}
		found := SurveyedPartition{
			Topic: p.Topic, TopicID: topics.Topics[p.Topic].ID, Partition: p.Partition,
			Oldest: in.Oldest, End: in.End, AtStart: max(in.Oldest, timed[p]), Committed: -1, Safe: -1,
		}
		if c, ok := commits[p]; ok {
			found.Committed, found.Safe = c.Offset, safeOffset(c)
		}
		s.Partitions = append(s.Partitions, found)
	}
	s.notePulses(commits)
	s.LogID, _, _ = strings.Cut(s.LogID, ".") // a named receiver appends its name
	return s, nil
}

func (s *Survey) notePulses(commits map[key]kafkaconn.Commit) {
	var texts []string
	for _, c := range commits {
		texts = append(texts, c.Metadata)
	}
	logs, newest := newestPulses(texts), int64(0)
	for log, lanes := range logs {
		for _, p := range lanes {
			if p.at > newest {
				s.LogID, newest = log, p.at
			}
		}
	}
	s.Stopped, s.LastCommits = s.LogID != "", map[uint32]int64{}
	for _, p := range logs[s.LogID] {
		s.Stopped, s.LastCommits[p.lane] = s.Stopped && p.stopped, p.at
	}
}
