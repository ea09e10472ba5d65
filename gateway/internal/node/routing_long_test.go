package node

import (
	"fmt"
	"testing"

	"forebay/gateway/internal/delivery/destinations"
)

// If a sink's topics do not fit into a value of the log, the batcher follows the configuration. The
// audit, a rewind and a replay must then not follow the topics that the log recorded earlier.
func TestTopicsThatAreTooManyToRecordOverrideTheRecordedOnes(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks", "views")
	p := newPlace(t, b, "clicks", "views")
	p.kafka = `topicsPattern = "long-.*"`
	p.sinks = p.fileSink("files", `topics = ["clicks"]`)
	p.up().stop()

	topics := []string{"views"}
	for n := range 300 {
		topics = append(topics, fmt.Sprintf("long-%0230d", n))
	}
	p.sinks = p.fileSink("files", "topics = ["+quoted(topics)+"]")
	r := p.up()
	b.produce("views", 0, "seen")
	r.awaitDelivered("files", 1)

	lane, _ := r.view()
	gets := destinations.RoutesOf(lane, "files", topics).At(lane.LastSeq())
	if !gets("views") || gets("clicks") {
		t.Errorf("the sink got views and no clicks, but its routes say views: %t, clicks: %t", gets("views"), gets("clicks"))
	}
}
