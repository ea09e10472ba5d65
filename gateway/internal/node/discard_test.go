package node

import (
	"testing"

	"forebay/internal/test/await"
)

func TestAnyNodeDiscardsAllParkedRecords(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	shared := newPlace(t, nil)
	for _, p := range c.places {
		for _, name := range []string{"a", "b", "c"} {
			p.sinks += shared.fileSink(name, "refused = 'park'\nmapping.value = 'string(int(topic))'") + "shared = true\n"
		}
	}
	c.start()
	c.awaitReady()
	c.produce(0, 2)
	const each = 2 * trioPartitions
	r := c.nodes[1]
	awaitParked := func(want int) {
		await.That(t, "the number of parked records", func() bool {
			list, err := r.Parked()
			return err == nil && len(list) == want
		})
	}
	discardAll := func(sink, words string) (count int) {
		for lane := range uint32(3) {
			r.untilLed(func() error {
				done, err := r.DiscardAllParked(t.Context(), lane, sink)
				count += done.Count
				return err
			}, words)
		}
		return count
	}
	awaitParked(3 * each)
	discardAll("typo", `unknown sink "typo"`)
	if first, second := discardAll("a", ""), discardAll("a", ""); first != each || second != 0 {
		t.Errorf("%d records were discarded, and then %d", first, second)
	}
	awaitParked(2 * each)
	discardAll("", "")
	awaitParked(0)
}
