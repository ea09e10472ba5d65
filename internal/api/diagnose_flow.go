package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/internal/base/hint"
	"forebay/internal/notice"
	"forebay/internal/record"
)

// A working sink is late when its oldest batch has waited longer than both of these.
const (
	behindIntervals = 2
	behindAtLeast   = 10 * time.Second
)

const onlyInKafka = ": only Kafka retains its undelivered records."

// sinkProblem is one problem of one sink, summed over the lanes that have it.
type sinkProblem struct {
	code      notice.Code
	name      string
	lanes     []uint32
	batches   uint64
	seconds   float64
	lastError string
	held      bool // by its maxRate, in some lane
	cursors   []string
	rewind    SinkRewind
	backfill  *SinkBackfill
	evidence  Evidence // "" unless a record is named
}

// sinkCode returns the code of a sink's problem in one lane, or "" if it has none.
func sinkCode(s Sink, l Lane) notice.Code {
	switch {
	case !s.Configured:
		return notice.SinkNotConfigured
	case s.State == "failed":
		return notice.SinkFailed
	case s.State == "blocked":
		return notice.SinkBlocked
	case s.State == "paused" && s.Backfill != nil && (s.Rewind == nil || s.Rewind.State == RewindResumed):
		return notice.SinkDetached
	case s.State == "paused":
		return notice.SinkPaused
	case s.State == "retrying", s.State == "delivering" && s.Retries > 0:
		return notice.SinkFailing
	case s.Backfill == nil && s.BehindSeconds > max(behindIntervals*l.Batches.IntervalSeconds, behindAtLeast.Seconds()):
		return notice.SinkBehind
	}
	return ""
}

func (d *diagnosis) sinks() {
	var all []*sinkProblem
	for _, l := range d.status.Lanes {
		for _, s := range l.Sinks {
			code := sinkCode(s, l)
			if code == "" {
				continue
			}
			i := slices.IndexFunc(all, func(t *sinkProblem) bool { return t.code == code && t.name == s.Name })
			if i < 0 {
				i, all = len(all), append(all, &sinkProblem{code: code, name: s.Name})
			}
			t := all[i]
			t.lanes, t.cursors = append(t.lanes, l.Lane), append(t.cursors, ShortBatch(s.Cursor))
			t.batches, t.seconds = t.batches+s.Behind, max(t.seconds, s.BehindSeconds)
			t.lastError, t.held = cmp.Or(t.lastError, s.LastError), t.held || s.HeldBy != ""
			t.rewind.Add(s.Rewind)
			t.backfill = t.backfill.Plus(s.Backfill)
			if s.Obstacle != nil && t.lastError == s.LastError {
				t.evidence = s.Obstacle.Evidence
			}
			d.quote(s.LastError) // one lane's error stands for those of the others
		}
	}
	slices.SortStableFunc(all, func(a, b *sinkProblem) int { return cmp.Compare(b.seconds, a.seconds) })
	for _, t := range all {
		d.sink(t)
	}
}

func (d *diagnosis) sink(t *sinkProblem) {
	n := notice.Notice{Code: t.code}
	is, why := "", prefixed(": ", d.quote(t.lastError))
	resume := "`forebay sinks resume " + t.name + "`"
	switch t.code {
	case notice.SinkFailed:
		is, n.Next = "has failed", "Fix the cause, then run "+resume+"."
	case notice.SinkBlocked:
		is = "is blocked"
		n.Next = "Fix the destination or the mapping in the configuration file, then run " + resume + ". " +
			`To park such records and continue delivery, set refused = "park" and reload the configuration.`
		if t.backfill != nil { // with a policy that parks, a backfill is blocked only for other reasons
			n.Next = "Fix the destination or the mapping in the configuration file, then run " + resume + "."
		}
	case notice.SinkFailing:
		is, n.Next = "is failing", "The sink retries automatically. After you fix the cause, run "+resume+" to retry immediately."
	case notice.SinkPaused:
		is, why, n.Next = "is paused", "", "Run "+resume+" to resume delivery."
	case notice.SinkDetached:
		is, why, n.Next = "is detached", onlyInKafka, "Run "+resume+" to backfill the sink from Kafka."
	case notice.SinkNotConfigured:
		is, why = "is no longer configured", ": the log still retains its undelivered batches."
		if t.backfill != nil {
			why = onlyInKafka
		}
		n.Next = fmt.Sprintf("Add the sink back to the configuration, or abandon its undelivered records with `forebay sinks remove %s --gives-up-from %s`.",
			t.name, strings.Join(t.cursors, ","))
	case notice.SinkBehind:
		is, why, n.Next = "is lagging", "", "Run `forebay batches` to see how long the sink's deliveries take."
		if t.held {
			why, n.Next = ": it is limited by its maxRate.", "Wait for the sink to catch up, or raise sinks."+t.name+".maxRate and reload the configuration."
		}
	}
	n.Next = t.withSkip(n.Next)
	is, n.Next = t.rewound(is, n.Next)
	n.Message = "Sink " + t.name + " " + is + d.in(t.lanes)
	if t.backfill != nil && !t.backfill.Starting {
		n.Message += " (" + offsets(t.backfill.Left) + " behind)"
	} else if t.batches > 0 {
		n.Message += fmt.Sprintf(" (%d %s and %s behind)", t.batches, plural(t.batches, "batch", "batches"), Age(t.seconds))
	}
	n.Message += cmp.Or(why, ".")
	d.add(t.name, t.lanes, n)
}

// withSkip adds advice on how to skip the record that is blocking a sink.
func (t *sinkProblem) withSkip(help string) string {
	skip := "run `forebay sinks skip " + t.name + "` to park the failing record."
	if t.backfill != nil {
		skip = "run `forebay sinks skip " + t.name + "` to skip the failing record and list it as a gap."
	}
	switch t.evidence {
	case EvidenceRefused:
		return help + " Alternatively, " + skip
	case EvidenceOthersPass:
		return "The sink retries automatically. If you do not want to wait, " + skip +
			" If you set sinks." + t.name + ".refuseAfter, the sink refuses such records after they have failed for that long."
	case EvidenceUntested:
		return help + " If the destination server is healthy, " + skip
	default:
		return help
	}
}

// furthestBehind names the sink that has waited longest in these lanes, "" when none is behind.
func (d *diagnosis) furthestBehind(lanes []uint32) string {
	var last Sink
	for _, l := range d.status.Lanes {
		for _, s := range l.Sinks {
			if slices.Contains(lanes, l.Lane) && s.Behind > 0 && (last.Name == "" || s.BehindSeconds > last.BehindSeconds) {
				last = s
			}
		}
	}
	return last.Name
}

// partitionProblem holds the partitions of one topic that are in the same state.
type partitionProblem struct {
	lanes      []uint32
	partitions []Partition
}

// maxTopics bounds the findings for one state, so that they fit on one screen.
const maxTopics = 3

func (d *diagnosis) partitions() {
	byState := map[string]map[string]*partitionProblem{}
	for _, l := range d.status.Lanes {
		for _, p := range l.Partitions {
			// The lane's intake problem already covers an unreachable Kafka, group or topic.
			said := l.problemOf(p.Receiver) != "" && slices.Contains([]string{"unassigned", "unreachable", "noTopic"}, p.State)
			if said || p.State == "consuming" || p.State == "paused" {
				continue
			}
			if byState[p.State] == nil {
				byState[p.State] = map[string]*partitionProblem{}
			}
			t := cmp.Or(byState[p.State][p.Topic], &partitionProblem{})
			byState[p.State][p.Topic] = t
			t.partitions = append(t.partitions, p)
			if !slices.Contains(t.lanes, l.Lane) {
				t.lanes = append(t.lanes, l.Lane)
			}
		}
	}
	for _, state := range slices.Sorted(maps.Keys(byState)) {
		topics := slices.Sorted(maps.Keys(byState[state]))
		for i, topic := range topics[:min(len(topics), maxTopics)] {
			t := byState[state][topic]
			f := NewFinding(topic, t.lanes, d.partitionNotice(t))
			if more := len(topics) - maxTopics; i == maxTopics-1 && more > 0 {
				f.Text += fmt.Sprintf(" The same problem affects %d more %s.", more, plural(more, "topic", "topics"))
				f.Lanes = nil
			}
			d.found = append(d.found, f)
		}
	}
}

func (d *diagnosis) partitionNotice(t *partitionProblem) (found notice.Notice) {
	slices.SortFunc(t.partitions, func(a, b Partition) int { return cmp.Compare(a.Partition, b.Partition) })
	first, n := t.partitions[0], len(t.partitions)
	var all []int32
	for _, p := range t.partitions {
		all = append(all, p.Partition)
	}
	is, detail := plural(n, "is", "are"), d.quote(first.Detail)
	switch first.State {
	case "outOfRange":
		detail = strings.TrimPrefix(detail, "offset out of range: ") // the finding starts with those words
		found.Code, is, found.Next = notice.PartitionOutOfRange, is+" out of range", "Run `forebay gaps list` to see all partitions that are waiting for an operator."
	case "blocked":
		found.Code, is, found.Next = notice.PartitionBlocked, is+" blocked", "Run `forebay gaps list` to see all partitions that are waiting for an operator."
	case "diverged":
		found.Code, is = notice.PartitionUnread, plural(n, "has", "have")+" diverged in Kafka"
		found.Next = "When you run `forebay offsets set`, list all diverged partitions in its --partition option."
	case "noLeader":
		found.Code, is, detail = notice.PartitionWithoutLeader, plural(n, "has", "have")+" no leader in Kafka", ""
		found.Next = "Restore the affected brokers, which you can identify with `kafka-topics.sh --describe --unavailable-partitions`. " +
			"Run `forebay status --watch` to see when consumption resumes."
	case "unassigned":
		found.Code, is = notice.PartitionUnread, is+" not assigned"
		found.Next = "A consumer group rebalance normally finishes within seconds. Run `forebay status --watch` to follow it."
	default:
		found.Code, is = notice.PartitionUnread, is+" not being consumed"
		found.Next = "Fix the cause in Kafka, and run `forebay status --watch` to see when consumption resumes."
	}
	found.Message = fmt.Sprintf("%s %s of topic %s %s", plural(n, "Partition", "Partitions"), numbers(all), first.Topic, is)
	switch {
	case detail == "":
		found.Message += "."
	case n == 1:
		found.Message += ": " + detail
		if hint.NamesCommand(detail) {
			found.Next = ""
		}
	default:
		found.Message += fmt.Sprintf(". Partition %d: %s", first.Partition, detail)
	}
	return found
}

// Age writes seconds for people: 42s, 3m10s, 5h2m.
func Age(seconds float64) string {
	age := time.Duration(seconds * float64(time.Second)).Round(time.Second)
	if age < time.Hour {
		return age.String()
	}
	return strings.TrimSuffix(age.Round(time.Minute).String(), "0s")
}

// ShortBatch writes a batch's name without leading zeros. Every command accepts that form.
func ShortBatch(name string) string {
	id, err := record.ParseBatchID(name)
	if err != nil {
		return name
	}
	return record.ShortBatch(id)
}

// ShortBatches applies [ShortBatch] to a list of batch IDs that are separated by commas.
func ShortBatches(list string) string {
	ids := strings.Split(list, ",")
	for i, id := range ids {
		ids[i] = ShortBatch(id)
	}
	return strings.Join(ids, ",")
}
