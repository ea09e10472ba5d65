package receiver

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"forebay/receiver/internal/kafkaconn"
)

// States of a partition.
const (
	StateConsuming  = "consuming"
	StatePaused     = "paused"     // the log holds the intake; HeldBy says why
	StateOutOfRange = "outOfRange" // kept out until Skip, or while the range is checked
	StateNoLeader   = "noLeader"   // no broker leads it now
	StateBlocked    = "blocked"    // waits before a record that cannot be taken
	StateUnassigned = "unassigned" // not claimed at the moment
	// StateUnreachable means that no broker answers, or the partition's leader does not.
	StateUnreachable = "unreachable"
	// StateFailing means that the last fetch failed, for example for lack of permission.
	StateFailing = "failing"
	// StateDiverged means that Kafka has another record in the place of the last one that was
	// read. The partition waits for Move.
	StateDiverged = "diverged"
	// StateNoTopic means that the topic does not exist or may not be seen. Partition is -1. The
	// lane of partition 0 lists the topic.
	StateNoTopic = "noTopic"
)

// Status is a snapshot of the receiver.
type Status struct {
	// Problem says what hinders the receiver, such as unreachable brokers, a missing topic or a
	// taken group. It is "" when all is well.
	Problem string
	// Joined reports whether the receiver is a member of its group, or need not be one because its
	// pattern selects no topic at the moment.
	Joined bool
	// RecordsPerSecond and BytesPerSecond are the intake over the last seconds.
	RecordsPerSecond, BytesPerSecond float64
	// Share is this lane's share of the gateway's rate limits, from 0 to 1. It follows the lane's
	// number of partitions. Limits are the resulting rates.
	Share  float64
	Limits Limits
	// HeldBy names what holds the intake back, or is "". It is "maxRate", "maxBytesRate",
	// "maxRatePerPartition", "log" for slow appends, or the log's own reason, such as
	// "wal.maxBytes".
	HeldBy string
	// Partitions of this lane, sorted.
	Partitions []PartitionStatus
	// Notes are the last 100 events that an operator should know of, such as recreated topics and
	// gaps.
	Notes []Note
}

// Note is one of Status.Notes.
type Note struct {
	At   time.Time
	Text string
}

// PartitionStatus is one partition of the lane.
type PartitionStatus struct {
	Topic     string
	Partition int32
	// Next is the log's next offset. End is the offset after Kafka's last record, as Kafka's tools
	// show it. -1 means unknown. End is unknown when its last query failed or is overdue. A
	// partition that is out of range keeps the End that it was judged by.
	Next, End int64
	// Oldest is Kafka's oldest offset if the partition is out of range, and otherwise -1.
	Oldest int64
	// Blocking and BlockingLast bound the record or batch that blocks the partition. Otherwise
	// they are -1.
	Blocking, BlockingLast int64
	State                  string
	// Detail explains the state, or is "".
	Detail string
}

// Status returns the current status without querying Kafka.
func (r *Receiver) Status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := Status{
		Problem: r.problemText(), Joined: r.session != nil || r.idle(), Share: r.share, Limits: r.limits,
		HeldBy: r.limiter.HeldBy(), Notes: slices.Clone(r.notes),
	}
	s.RecordsPerSecond, s.BytesPerSecond = r.meter.rates(time.Now())
	held := ""
	if r.session != nil {
		held = r.session.heldBy()
	}
	if held != "" {
		s.HeldBy = held
	}
	for _, k := range r.lane {
		s.Partitions = append(s.Partitions, r.partitionStatus(k, held))
	}
	for name, why := range r.missing {
		if Lane(name, 0, r.cfg.Lanes) == r.cfg.Lane {
			s.Partitions = append(s.Partitions, PartitionStatus{
				Topic: name, Partition: -1, Next: -1, End: -1, Oldest: -1, Blocking: -1, BlockingLast: -1,
				State:  StateNoTopic,
				Detail: missingText(name, why) + "; fix the topic in Kafka, or correct " + r.cfg.fullKey("topics"),
			})
		}
	}
	slices.SortFunc(s.Partitions, func(a, b PartitionStatus) int {
		return kafkaconn.CompareKeys(key{Topic: a.Topic, Partition: a.Partition}, key{Topic: b.Topic, Partition: b.Partition})
	})
	return s
}

// partitionStatus is called with the lock held.
func (r *Receiver) partitionStatus(k key, held string) PartitionStatus {
	p := PartitionStatus{
		Topic: k.Topic, Partition: k.Partition, Next: -1, End: -1, Oldest: -1, Blocking: -1,
		BlockingLast: -1, State: StateUnassigned,
	}
	if pos, ok := r.offsetLog.Position(k.Topic, k.Partition); ok {
		p.Next = pos.Next
	}
	if end, ok := r.ends[k]; ok && time.Since(end.at) < r.cfg.MetadataRefresh+endGrace {
		p.End = max(end.offset, p.Next) // Next may be newer than the last query
	}
	_, silent := r.unanswered[k]
	switch {
	case r.excluded[k] != nil:
		is := r.excluded[k]
		p.State, p.Detail = StateOutOfRange, is.detail(r.logKey(k), is.certain(r.cfg.TruncationWait))
		p.Oldest, p.End = is.Oldest, is.End
	case r.diverged[k] != nil:
		p.State, p.Detail = StateDiverged, r.diverged[k].detail(r.logKey(k))
	case r.blockageOf(k) != nil:
		is := r.blocked[k]
		p.State, p.Detail, p.Blocking, p.BlockingLast = StateBlocked, is.detail(r.logKey(k)), is.offset, is.last
	case r.unanswered[k] != "":
		p.State, p.Detail = StateUnreachable, r.unanswered[k]
	case silent || r.leaderless[k]:
		p.State, p.Detail = StateNoLeader, "the partition has no leader"
	case r.session == nil || !r.session.claims(k):
		p.Detail = r.whyUnassigned()
	case held != "":
		p.State, p.Detail = StatePaused, held
	default:
		p.State = StateConsuming
		f := r.session.intake.feed(k)
		if err := f.failing(); err != nil {
			p.State, p.Detail = StateFailing, r.failureDetail(k, err)
		} else if behind, since := f.openTransaction(); r.session.committed && !since.IsZero() && f.openFor() > longTransaction {
			// An earlier session may have seen the transaction, too.
			p.Detail = fmt.Sprintf("an open transaction has been blocking %d offsets since at least %s; they will be consumed when the transaction is committed or aborted",
				behind, since.UTC().Format(time.RFC3339))
		}
	}
	return p
}

// whyUnassigned is called with the lock held.
func (r *Receiver) whyUnassigned() string {
	switch {
	case r.session != nil:
		return fmt.Sprintf("consumer group %q has not assigned the partition to this lane, which will request it again. If this persists, another gateway is using the group; %s",
			r.cfg.Group, r.cfg.ownGroupHint())
	case r.problems[problemOwner] != "":
		return fmt.Sprintf("consumer group %q is in use by other consumers", r.cfg.Group)
	}
	return cmp.Or(r.problems[problemCluster], r.problems[problemPrepare], r.problems[problemGroup],
		"the receiver is joining the consumer group")
}

// longTransaction is the age from which an open transaction is mentioned in the status.
const longTransaction = 10 * time.Second

// problemText is called with the lock held.
func (r *Receiver) problemText() string {
	if text := r.problems[problemKafka]; text != "" {
		return text // the other problems follow from it, or cannot be checked
	}
	var texts []string
	for _, kind := range slices.Sorted(maps.Keys(r.problems)) {
		texts = append(texts, r.problems[kind])
	}
	return strings.Join(texts, "; ")
}

// Kinds of problems. Each kind has at most one text at a time.
const (
	problemKafka   = "kafka"   // no broker answers
	problemPrepare = "prepare" // the checks before a join fail
	problemTopics  = "topics"  // some topics cannot be read
	problemLanes   = "lanes"   // other lanes read topics that this one does not
	problemGroup   = "group"   // joining fails, or we were fenced
	problemOwner   = "owner"   // the group belongs to others
	problemQuota   = "quota"   // Kafka throttles us
	problemCluster = "cluster" // the brokers are of another Kafka cluster
)

// problem sets the text of a problem; "" clears it. It logs only changes, not every retry.
func (r *Receiver) problem(kind, text string) { r.problemAsking(kind, text, "") }

// problemAsking is like problem, and also records which cluster the text asks an operator to
// accept. cluster is "" if the text asks for none.
func (r *Receiver) problemAsking(kind, text, cluster string) {
	r.mu.Lock()
	if cluster == "" {
		delete(r.toAccept, kind)
	} else {
		r.toAccept[kind] = cluster
	}
	before := r.problems[kind]
	if text == "" {
		delete(r.problems, kind)
	} else {
		r.problems[kind] = text
	}
	r.mu.Unlock()
	switch text {
	case before:
	case "":
		r.logger.Info("receiver problem resolved", "kind", kind, "was", before)
	default:
		r.logger.Warn("receiver problem detected", "kind", kind, "problem", text)
	}
}

// unreachable records that no broker answers.
func (r *Receiver) unreachable(err error) {
	r.problem(problemKafka, whyUnreachable(r.cfg.Brokers, err))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unanswered = make(map[key]string, len(r.lane))
	for _, p := range r.lane {
		r.unanswered[p] = "no broker is reachable"
		r.forgetEnd(p)
	}
}

// note adds an entry to Status.Notes.
func (r *Receiver) note(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notes = append(r.notes, Note{At: time.Now(), Text: text})
	if extra := len(r.notes) - 100; extra > 0 {
		r.notes = slices.Delete(r.notes, 0, extra)
	}
}

// meterSeconds is the window over which rates are averaged.
const meterSeconds = 5

// meter counts the intake by the second.
type meter struct {
	mu      sync.Mutex
	seconds [meterSeconds + 1]struct{ at, records, bytes int64 }
}

func (m *meter) add(now time.Time, records, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &m.seconds[now.Unix()%int64(len(m.seconds))]
	if s.at != now.Unix() {
		s.at, s.records, s.bytes = now.Unix(), 0, 0
	}
	s.records += int64(records)
	s.bytes += int64(bytes)
}

// rates returns the means over the last whole seconds.
func (m *meter) rates(now time.Time) (records, bytes float64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.seconds {
		if s.at < now.Unix() && s.at >= now.Unix()-meterSeconds {
			records += float64(s.records) / meterSeconds
			bytes += float64(s.bytes) / meterSeconds
		}
	}
	return records, bytes
}
