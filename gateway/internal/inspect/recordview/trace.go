package recordview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
)

const (
	// traceTime bounds the search. After it, the answer has what was found.
	traceTime = 30 * time.Second
	// maxPassages bounds the batches of one answer.
	maxPassages = 100
)

// Trace tells what became of a record. The topic may lack its receiver, if only one has it.
func (r *Reader) Trace(ctx context.Context, id record.RecordID, decode bool) (api.Trace, error) {
	return r.trace(ctx, id, r.viewer(decode))
}

func (r *Reader) trace(ctx context.Context, id record.RecordID, v viewer) (api.Trace, error) {
	logs, err := r.node.Logs()
	if err != nil {
		return api.Trace{}, err
	}
	if id.Topic, err = loggedTopic(logs, id.Topic); err != nil {
		return api.Trace{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, traceTime)
	defer cancel()
	answer := api.Trace{Topic: id.Topic, Partition: id.Partition, Offset: id.Offset, Passages: []api.Passage{}}
	for k, log := range logs {
		if at, ok := log.Position(id.Topic, id.Partition); ok {
			l := newLane(ctx, uint32(k), log)
			t := tracer{search: search{lane: l, wanted: id}, position: at, judge: &judge{log: l, settings: r.node.Configured(), viewer: v, id: id}}
			err := t.trace(ctx, &answer)
			return answer, err
		}
	}
	answer.State = api.TraceNotRead
	answer.Detail = "This partition is unknown to the log. `forebay status` lists the partitions that are being consumed."
	return answer, nil
}

// loggedTopic returns the log's name of a topic, or the given name if the log has none.
func loggedTopic(logs []Log, name string) (string, error) {
	chosen := record.SelectTopics([]string{name})
	var matches []string
	for _, l := range logs {
		for _, topic := range l.Topics() {
			if chosen(topic) && !slices.Contains(matches, topic) {
				matches = append(matches, topic)
			}
		}
	}
	switch {
	case len(matches) == 0 || slices.Contains(matches, name):
		return name, nil
	case len(matches) > 1:
		return "", forward.Refuse(api.ErrInvalid, "topic name %q is ambiguous: specify one of %s", name, strings.Join(matches, ", "))
	}
	return matches[0], nil
}

// tracer makes the answer for a partition that its lane knows.
type tracer struct {
	search
	judge *judge
	// position is the partition's from before the search, so the search covers all below it.
	position record.Position
}

func (t *tracer) trace(ctx context.Context, answer *api.Trace) error {
	j := t.judge
	t.found = func(at sighting, rec *record.Record) error {
		if len(j.passages) == maxPassages {
			return errEnough
		}
		j.add(ctx, at, rec)
		return nil
	}
	err := t.inBlocks()
	copies := len(j.passages)
	slices.SortStableFunc(j.passages, func(a, b passage) int { return cmp.Compare(a.seq, b.seq) })
	j.readRefusals()
	if from, possible := j.lettersFrom(); err == nil && possible {
		err = t.inLetters(from)
	}
	answer.Warnings = t.warnings()
	switch {
	case errors.Is(err, errEnough):
		answer.Warnings = append(answer.Warnings, fmt.Sprintf("only %d of the record's batches are shown", maxPassages))
	case errors.Is(err, context.DeadlineExceeded):
		answer.Warnings = append(answer.Warnings, fmt.Sprintf("the search timed out after %v, before it had read all batches", traceTime))
	case err != nil:
		return t.failure(err)
	}
	j.complete = err == nil
	answer.Passages = j.verdicts()
	switch {
	case copies == 1:
		answer.State, answer.Detail = api.TraceInLog, "The record is in the log."
	case copies > 1:
		answer.State = api.TraceInLog
		answer.Detail = fmt.Sprintf("This offset appears %d times in the log, because the partition went back to an earlier offset or the topic was recreated. The records may differ.", copies)
	case !j.complete:
		answer.State, answer.Detail = api.TraceUnknown, "The search timed out before it found the record. Use `forebay wal cat` to read the entire log."
	default:
		answer.State, answer.Detail = t.absence(len(answer.Passages) > 0)
	}
	return nil
}

// absence explains why no block has the record. wasRead says that a refusal of it is known.
func (t *tracer) absence(wasRead bool) (api.TraceState, string) {
	id := t.wanted
	since, whole := t.Reach()
	switch {
	case wasRead:
		return api.TraceReleased, "The record's batch has been removed from the log, which goes back to " + moment(since) + ". Only the record's refusals are still known."
	case id.Offset >= t.position.Next:
		return api.TraceNotRead, fmt.Sprintf("The record has not been consumed yet. The partition's next offset is %d.", t.position.Next)
	}
	for _, g := range slices.Backward(t.Gaps()) {
		same := g.Topic == id.Topic && g.TopicID == t.position.TopicID && g.Partition == id.Partition
		if same && g.Reason != record.AdvanceTruncated && g.First <= id.Offset && id.Offset <= g.Last {
			return api.TraceGap, fmt.Sprintf("The offset is in the gap from %d to %d (%s), which was recorded at %s.", g.First, g.Last, g.Reason, moment(g.At))
		}
	}
	doubt := ""
	if t.GapsForgotten() > 0 {
		doubt = " The offset may also be in a gap that is too old to be listed."
	}
	switch {
	case t.reached:
		return api.TraceNoRecord, "Forebay has consumed past this offset without receiving a record. " +
			"Transaction markers, aborted records and compaction all leave offsets without a record." + doubt
	case positions.Adoption(t.Log) >= t.FirstSeq():
		return api.TraceBeforeLog, "The record was never in this log. The log started with the adoption at " + moment(since) + ", and has no information about what the sinks received before then." + doubt
	case whole:
		return api.TraceBeforeLog, "The record was never in this log. Forebay started consuming after this offset, or Kafka had no record at this offset." + doubt
	}
	return api.TraceReleased, "The record is older than the log, which goes back to " + moment(since) + ". If the record was consumed, its batch has since been removed from the log." + doubt
}

func moment(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }
