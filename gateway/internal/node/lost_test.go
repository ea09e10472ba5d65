package node

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
)

// An at-most-once sink's cursor moves before the write. If the write then fails, the batch must be
// shown as lost.
func TestALostBatchIsNotShownAsDelivered(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.fileSink("files", `delivery = "at-most-once"`)
	p.with(&fakeSink{name: "files", deliver: func(_ context.Context, b record.Batch) error {
		if b.ID.Seq == 1 {
			return errors.New("the pipe broke")
		}
		return nil
	}})
	r := p.up()
	b.produce("clicks", 0, "a")
	shown := func() api.BatchSink {
		for _, b := range r.batches() {
			if b.Seq == 1 && len(b.Sinks) == 1 {
				return b.Sinks[0]
			}
		}
		return api.BatchSink{}
	}
	await.That(t, "the batch to be shown as lost", func() bool { return shown().State == "lost" }, func() string { return fmt.Sprintf("%+v", shown()) })
	if s := shown(); s.Error != "the pipe broke" || s.DoneAt != nil {
		t.Errorf("the lost batch shows as %+v", s)
	}
}
