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
	// After maxDeferral without memory, a compaction waits in the queue, so that it cannot starve.
	maxDeferral = time.Minute
	// That wait holds up the lane's next delivery, and may take 1/waitShare of the compaction's time.
	waitShare = 4
)

// errNoMemory puts off a compaction until the next delivery or check. It is no failure.
var errNoMemory = errors.New("the memory that a compaction needs is in use")

// memoryBytes is what a compaction reserves: a row group to read and one to write.
func (c *compaction) memoryBytes() int64 {
	groupBytes := cmp.Or(int64(c.settings.RowGroupBytes), usualGroupBytes)
	return max(2*groupBytes, record.DeliveryMemory(c.compactor.largestRow))
}

// reserve takes the memory of a compaction from the node's queue.
func (c *compaction) reserve(ctx context.Context) (*budget.Reservation, error) {
	queue, bytes := budget.QueueOf(ctx), c.memoryBytes()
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

// admitRow enlarges the reservation for a large row. If that is not possible at once, the merge
// ends, and the next compaction reserves enough from its start.
func (c *compaction) admitRow(memory *budget.Reservation, bytes int64) error {
	if memory.TryGrow(record.DeliveryMemory(bytes)) {
		return nil
	}
	c.compactor.largestRow = max(c.compactor.largestRow, bytes)
	return errNoMemory
}
