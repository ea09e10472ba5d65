package receiver

import (
	"context"
	"fmt"
	"strings"

	"forebay/internal/record"
)

// divergence says that Kafka has another record in the place of the last one that was read. Its
// partition waits. A divergence does not change.
type divergence struct {
	at   record.Position // the log's, once all earlier records are written
	last record.Fingerprint
}

// detail explains the divergence to the operator. k must come from logKey.
func (d *divergence) detail(k key) string {
	return fmt.Sprintf("the partition has diverged: offset %d no longer contains the record that was consumed there. "+
		"Kafka was probably restored from a backup, so earlier offsets may contain new records too. "+
		"To consume them, run %s, where TIME is when the backup was taken. To resume without them, run %s",
		d.last.Offset, setOffsetTo(k, "TIME"), setOffsetTo(k, fmt.Sprint(d.at.Next)))
}

// noteDivergence records a partition's divergence, and logs it once.
func (r *Receiver) noteDivergence(k key, d *divergence) {
	r.mu.Lock()
	known := r.diverged[k] != nil
	r.diverged[k] = d
	r.mu.Unlock()
	if !known {
		r.logger.Error("partition has diverged and is blocked: the last consumed offset now contains a different record, as happens when Kafka is restored from a backup",
			"topic", k.Topic, "partition", k.Partition, "offset", d.last.Offset, "way_out", setOffsetTo(r.logKey(k), "TIME"))
	}
}

func (r *Receiver) divergenceOf(k key) *divergence {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.diverged[k]
}

func (r *Receiver) endDivergence(k key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.diverged, k)
}

// lastRead returns the fingerprint that a new session compares, or the zero value.
func (r *Receiver) lastRead(k key) record.Fingerprint {
	if d := r.divergenceOf(k); d != nil {
		return d.last // the log has none while a node runs 0.3
	}
	if r.fingerprints == nil {
		return record.Fingerprint{}
	}
	last := r.fingerprints.Fingerprint(r.logTopic(k.Topic), k.Partition)
	if waived, _ := r.valueLog.Value(waivedKey); strings.Contains(waived, waiver(k, last)) {
		return record.Fingerprint{}
	}
	return last
}

// waivedKey names the list of marks for the fingerprints that are not compared. An operator has
// set their partitions to the offsets that they already had.
const waivedKey = "receiver.waived"

func waiver(k key, last record.Fingerprint) string {
	return markOf(k.Topic, k.Partition, last.Offset, int64(last.Hash))
}

// waive lets the partitions go on that an operator sets to where they are. Any other move has an
// entry, which clears the fingerprint.
func (r *Receiver) waive(ctx context.Context, topic string, moves []Move) error {
	var staying []key
	var marks []string
	for _, m := range moves {
		k := key{Topic: topic, Partition: m.Partition}
		if last := r.lastRead(k); m.To == m.From && last.Known() {
			staying, marks = append(staying, k), append(marks, waiver(k, last))
		}
	}
	if err := r.addMarks(ctx, waivedKey, marks); err != nil {
		return err
	}
	for _, k := range staying {
		if d := r.divergenceOf(k); d != nil {
			r.endDivergence(k)
			r.warnOfDoubt(k, fmt.Sprintf("an operator resumed consumption at offset %d, so any new records that Kafka has before that offset will not be consumed", d.at.Next))
		}
	}
	return nil
}
