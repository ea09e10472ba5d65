package receiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"forebay/internal/base/hint"
	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
	"forebay/receiver/recordset"
)

// Kafka numbers the leader elections of each partition. These numbers are the leader epochs. A
// broker knows where each epoch ends in its log. That shows whether an offset still holds the
// record that was read (KIP-320).

// epochBisection finds the leader epoch of the offset before next. That is the lowest epoch that
// ends at next or later. The search ends when low reaches high, and low is the result.
type epochBisection struct {
	next      int64
	low, high int32
}

// middle is the epoch to query.
func (b *epochBisection) middle() int32 { return b.low + (b.high-b.low)/2 }

// answer handles the leader's answer for the middle epoch. If the leader does not know the end,
// the epoch is assumed to reach next, as in divergenceSearch.
func (b *epochBisection) answer(e kafkaconn.EpochEnd) {
	if asked := b.middle(); e.Offset < 0 || e.Epoch > asked || e.Offset >= b.next {
		b.high = asked
	} else {
		b.low = asked + 1
	}
}

// epochsBefore returns the leader epoch of the last offset before each given one. It is never
// lower than the epoch of the records that were read. It fails if a leader does not answer.
//
// The leader's own epoch would not do. If it has no record yet, the next leader never learns of
// it. That would look as if Kafka had lost records.
func (r *Receiver) epochsBefore(ctx context.Context, k *kafkaconn.Client, offsets map[key]int64) (map[key]int32, error) {
	searches, leaders := make(map[key]*epochBisection), make(map[key]kafkaconn.Leader)
	epochs := make(map[key]int32, len(offsets))
	for p, next := range offsets {
		l, led := k.Leader(p)
		if !led {
			return nil, fmt.Errorf("%s has no leader", p)
		}
		epochs[p] = recordset.NoEpoch
		if l.Epoch >= 0 {
			pos, _ := r.offsetLog.Position(p.Topic, p.Partition)
			read, _ := r.newestEpoch(p, pos.Next)
			searches[p], leaders[p] = &epochBisection{next: next, low: max(0, read), high: l.Epoch}, l
		}
	}
	for {
		var asks []kafkaconn.EpochQuery
		for p, b := range searches {
			epochs[p] = b.low
			if b.low < b.high {
				asks = append(asks, kafkaconn.EpochQuery{Key: p, Epoch: b.middle(), Leader: leaders[p]})
			}
		}
		if len(asks) == 0 {
			return epochs, nil
		}
		ends, err := k.EpochEnds(ctx, asks)
		for _, a := range asks {
			end, answered := ends[a.Key]
			if !answered {
				return nil, fmt.Errorf("fetching leader epochs from the leader of %s: %w", a.Key, cmp.Or[error](err, kerr.LeaderNotAvailable))
			}
			searches[a.Key].answer(end)
		}
	}
}

// usedEpochs returns the known epochs of the offsets below next. unused reports whether another
// one begins at next. A crash leaves such an epoch between SetEpochs and the entry that follows
// it.
func (r *Receiver) usedEpochs(p key, next int64) (known []record.Epoch, unused bool) {
	known = r.epochLog.Epochs(p.Topic, p.Partition)
	if n := len(known); n > 0 && known[n-1].From >= next {
		return known[:n-1], true
	}
	return known, false
}

// newestEpoch returns the last of usedEpochs, or recordset.NoEpoch.
func (r *Receiver) newestEpoch(p key, next int64) (epoch int32, unused bool) {
	known, unused := r.usedEpochs(p, next)
	if len(known) == 0 {
		return recordset.NoEpoch, unused
	}
	return known[len(known)-1].Epoch, unused
}

// advance moves a partition over offsets that are not read. epoch is the leader epoch at their
// end, and is recorded first. Otherwise the last known epoch could end before the next offset,
// which would look as if Kafka had lost records.
func (r *Receiver) advance(ctx context.Context, a record.Advance, epoch int32) error {
	newest, unused := r.newestEpoch(key{Topic: a.Topic, Partition: a.Partition}, a.Base)
	if epoch = max(epoch, newest); a.Next > a.Base && epoch >= 0 && (epoch > newest || unused) {
		err := r.epochLog.SetEpochs(ctx, []record.Epoch{{
			Topic: a.Topic, TopicID: a.TopicID, Partition: a.Partition, Epoch: epoch, From: a.Base,
		}})
		if err != nil && !errors.Is(err, record.ErrTooNew) {
			return err
		}
	}
	return r.offsetLog.Advance(ctx, a)
}

// divergenceSearch finds where one partition's log in Kafka diverges from the records that were
// read. It goes through the known epochs from the newest to the oldest. It does no I/O.
type divergenceSearch struct {
	known   []record.Epoch // oldest first
	next    int64
	oldest  int64 // Kafka's oldest offset
	current int   // index in known of the epoch to query
	end     int64
	done    bool
	doubt   string // what the operator must know if Kafka has none of the known epochs
}

func newDivergenceSearch(known []record.Epoch, next, oldest int64) *divergenceSearch {
	return &divergenceSearch{known: known, next: next, oldest: oldest, current: len(known) - 1, done: len(known) == 0, end: next}
}

// endOf returns the offset after the last record that was read in epoch known[i].
func (s *divergenceSearch) endOf(i int) int64 {
	if i+1 < len(s.known) {
		return s.known[i+1].From
	}
	return s.next
}

// answer handles the leader's answer for the current epoch.
func (s *divergenceSearch) answer(e kafkaconn.EpochEnd) {
	asked := s.known[s.current].Epoch
	switch {
	case e.Offset < 0 && e.Leader.Epoch >= asked, e.Epoch > asked:
		s.found(s.next) // the leader does not know, which proves nothing
	case e.Offset < 0:
		s.older(s.current - 1) // fewer elections than we saw: Kafka was restored from a copy
	case e.Epoch == asked && e.Offset < s.endOf(s.current) && e.Leader.Epoch == asked:
		s.older(s.current - 1) // a live epoch never shrinks, so this one only shares the number
	case e.Epoch == asked:
		s.found(min(e.Offset, s.endOf(s.current)))
	default:
		i := s.current
		for i >= 0 && s.known[i].Epoch > e.Epoch {
			i--
		}
		switch {
		case i < 0:
			// From e.offset on, Kafka's records are of newer epochs than any that was read there.
			s.found(min(e.Offset, s.known[0].From))
			if s.oldest < s.end {
				s.doubt = fmt.Sprintf("offsets %d to %d cannot be compared, and may contain records that were never consumed", s.oldest, s.end-1)
			}
		case s.known[i].Epoch == e.Epoch:
			s.found(min(e.Offset, s.endOf(i)))
		default:
			s.older(i)
		}
	}
}

func (s *divergenceSearch) found(end int64) { s.end, s.done = end, true }

// older moves on to an earlier epoch. If there is none, Kafka's epochs have restarted. Any of its
// records may then be new, so all of them are read.
func (s *divergenceSearch) older(i int) {
	if i >= 0 {
		s.current = i
		return
	}
	from := s.known[0].From
	s.found(min(s.oldest, from))
	if s.oldest < from {
		s.doubt = fmt.Sprintf("offsets %d to %d cannot be compared, and may be delivered twice", s.oldest, from-1)
	}
}

// compareHistories finds the partitions in which Kafka has lost records that were read. It returns
// the finished search of each, and the partitions whose leader did not answer.
func (r *Receiver) compareHistories(
	ctx context.Context, k *kafkaconn.Client, topo topology, present []key, ranges kafkaconn.Ranges,
) (diverged map[key]*divergenceSearch, unchecked map[key]bool, err error) {
	searches := make(map[key]*divergenceSearch)
	for _, p := range present {
		if pos, ok := r.offsetLog.Position(p.Topic, p.Partition); ok && topo.Leaders[p].Epoch >= 0 {
			known, _ := r.usedEpochs(p, pos.Next)
			if s := newDivergenceSearch(known, pos.Next, ranges[p].Oldest); !s.done {
				searches[p] = s
			}
		}
	}
	diverged, unchecked = make(map[key]*divergenceSearch), make(map[key]bool)
	for len(searches) > 0 {
		asks := make([]kafkaconn.EpochQuery, 0, len(searches))
		for p, s := range searches {
			asks = append(asks, kafkaconn.EpochQuery{Key: p, Epoch: s.known[s.current].Epoch, Leader: topo.Leaders[p]})
		}
		ends, err := k.EpochEnds(ctx, asks)
		if err != nil && len(ends) == 0 {
			return nil, nil, fmt.Errorf("comparing Kafka's leader epochs with those of the consumed records: %w", err)
		}
		for p, s := range searches {
			end, answered := ends[p]
			if !answered {
				delete(searches, p)
				unchecked[p] = true
				continue
			}
			s.answer(end)
			if s.done {
				delete(searches, p)
				if s.end < s.next {
					diverged[p] = s
				}
			}
		}
	}
	return diverged, unchecked, nil
}

// rewind moves diverged partitions back to where they diverge. The lost records are in the log, so
// they are no gap.
func (r *Receiver) rewind(ctx context.Context, present []key, diverged map[key]*divergenceSearch) error {
	for _, p := range present {
		s, ok := diverged[p]
		pos, known := r.offsetLog.Position(p.Topic, p.Partition)
		if !ok || !known {
			continue
		}
		at := s.end
		err := r.epochLog.Rewind(ctx, record.Rewind{
			Topic: p.Topic, TopicID: pos.TopicID, Partition: p.Partition, Base: pos.Next, Next: at,
		})
		if errors.Is(err, record.ErrTooNew) {
			continue // with older nodes in the cluster, this counts as a truncation
		}
		if err != nil {
			return fmt.Errorf("recording that Kafka truncated %s: %w", p, err)
		}
		r.metrics.rewinds.Inc()
		r.metrics.rewound.Add(float64(pos.Next - at))
		r.logger.Warn("Kafka has lost records that were already consumed; resuming at the offset where the partition diverged",
			"topic", p.Topic, "partition", p.Partition, "from", at, "read_up_to", pos.Next-1)
		r.note(fmt.Sprintf("Kafka lost offsets %d to %d of %s after they had been consumed and delivered, "+
			"because of an unclean leader election or a disk restored from a backup; consumption resumed at offset %d",
			at, pos.Next-1, p, at))
		if s.doubt != "" {
			r.warnOfDoubt(p, "Kafka has none of the leader epochs that are recorded in the log, so "+s.doubt)
		}
	}
	return nil
}

// warnOfDoubt tells the operator that reading may have gone on at the wrong offset.
func (r *Receiver) warnOfDoubt(p key, doubt string) {
	set := setOffsetCommand(r.logKey(p))
	r.logger.Warn("cannot determine the offset at which Kafka's new records start",
		"topic", p.Topic, "partition", p.Partition, "doubt", doubt, "way_out", set)
	r.note(fmt.Sprintf("%s: %s. To consume from a different offset, run %s", p, doubt, set))
}

// setOffsetCommand returns the command that sets a partition's offset. p must come from logKey.
// The node completes only commands in backquotes.
func setOffsetCommand(p key) string { return setOffsetTo(p, "OFFSET") }

func setOffsetTo(p key, target string) string {
	return hint.Command("offsets set", []string{p.Topic},
		"--partition", fmt.Sprint(p.Partition), "--to", target)
}
