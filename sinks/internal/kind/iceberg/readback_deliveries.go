package iceberg

import (
	"cmp"
	"context"
	"slices"
	"time"

	"forebay/internal/readback"
	"forebay/sinks/internal/kind/iceberg/catalog"
)

// maxClockSkew is how far the clock that timestamps a snapshot may lag behind the clock that cut
// its batch.
const maxClockSkew = 5 * time.Minute

// deliveries limits a scan of appended rows to the files that were committed after the audited
// batches were cut. The statistics of the offset columns cannot serve that purpose: they are stored
// in the manifests, and if a table's partitions grow at different rates, the bounds of most old
// files include the new offsets. The zero value sets no limit.
type deliveries struct {
	progress func()
	// firstCut is when the earliest audited batch was cut, in Unix milliseconds.
	firstCut int64
}

func (d *deliveries) UseDeliveries(progress func()) { d.progress = progress }

func (d *deliveries) NoteDelivery(delivery readback.Delivery) {
	d.firstCut = min(cmp.Or(d.firstCut, delivery.CutAt), delivery.CutAt)
}

func (d *deliveries) noteProgress() {
	if d.progress != nil {
		d.progress()
	}
}

// firstSequence returns the lowest sequence number that a file with the audited rows can have, even
// after a compaction. It returns 0 if the table has no snapshot from before the deliveries.
func (d *deliveries) firstSequence(ctx context.Context, t *table) (first int64, _ error) {
	if d.firstCut == 0 {
		return 0, nil
	}
	m, err := t.catalog.LoadTable(ctx)
	if err != nil {
		return 0, err
	}
	slices.SortFunc(m.Snapshots, func(a, b catalog.Snapshot) int {
		return cmp.Compare(a.SequenceNumber, b.SequenceNumber)
	})
	for _, s := range m.Snapshots {
		if s.TimestampMS >= d.firstCut-maxClockSkew.Milliseconds() {
			break
		}
		first = s.SequenceNumber + 1
	}
	return first, nil
}
