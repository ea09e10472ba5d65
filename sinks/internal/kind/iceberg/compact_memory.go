package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/base/budget"
	"forebay/internal/notice"
	"forebay/internal/record"
)

const (
	// usualGroupBytes is the default of rowGroupBytes.
	usualGroupBytes = 32 << 20
	// maxDeferral is how long compactions are deferred for lack of memory. After that, a compaction
	// waits in the queue, so that it cannot starve.
	maxDeferral = time.Minute
	// Waiting in the queue delays the lane's next delivery, so it is limited to 1/waitShare of the
	// compaction's time.
	waitShare = 4
)

// errNoMemory defers a compaction until the next delivery or check. It does not count as a failure.
var errNoMemory = errors.New("the memory that a compaction needs is in use")

// memoryBytes returns the memory that a compaction reserves: one row group to read and one to
// write, or more if an earlier compaction has encountered a large row.
func (c *compaction) memoryBytes() int64 {
	groupBytes := cmp.Or(int64(c.settings.RowGroupBytes), usualGroupBytes)
	return max(2*groupBytes, record.DeliveryMemory(c.compactor.largestRow))
}

// reserve reserves the memory for a compaction in the node's queue.
func (c *compaction) reserve(ctx context.Context) (*budget.Reservation, error) {
	queue := budget.QueueOf(ctx)
	bytes := c.memoryBytes()
	if memory := queue.TryReserve(bytes); memory != nil {
		return memory, nil
	}
	if c.compactor.deferredSince.IsZero() {
		c.compactor.deferredSince = time.Now()
	}
	if time.Since(c.compactor.deferredSince) < maxDeferral {
		return nil, errNoMemory
	}
	deadline, _ := ctx.Deadline()
	waiting, cancel := context.WithTimeout(ctx, time.Until(deadline)/waitShare)
	defer cancel()
	memory, err := queue.Reserve(waiting, bytes)
	if err != nil {
		c.compactor.deferredSince = time.Now()
		c.compactor.trouble.Store(c.table.notice(notice.MaintenanceFailing,
			fmt.Sprintf("small files in table %s are not being compacted, because large records or other compactions are using the available memory", c.table.name),
			"Delivery continues and the sink keeps retrying, but consider increasing node.memory"))
		return nil, errNoMemory
	}
	return memory, nil
}

// admitRow enlarges the reservation for a large row. If the memory is not available immediately,
// the merge is abandoned, and the next compaction reserves enough from the start.
func (c *compaction) admitRow(memory *budget.Reservation, bytes int64) error {
	if memory.TryGrow(record.DeliveryMemory(bytes)) {
		return nil
	}
	c.compactor.largestRow = max(c.compactor.largestRow, bytes)
	return errNoMemory
}
