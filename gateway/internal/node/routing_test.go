package node

import "testing"

// A node does not start if a sink names a topic that is never read. Batches without a record for
// the sink count as delivered. So a mistyped topic would silently lose the sink's records.
func TestATopicThatIsRoutedButNeverThere(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks", "views")
	p.sinks = p.fileSink("files", `topics = ["clicks", "veiws"]`)
	_ = p.mustFail("sink files: ", `"veiws"`, "receiver.kafka.topics")
}

// A sink may name a topic that is no longer read, and gets the records that the log still has.
// Refusing the configuration would lose those records.
func TestATopicThatIsReadNoMore(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks", "views")
	p := newPlace(t, b, "clicks", "views")
	p.sinks = p.fileSink("files", `topics = ["clicks", "views"]`)
	r := p.up()
	b.produce("views", 0, "seen")
	r.awaitNext("views", 0, 1)
	r.stop()
	p.topics = []string{"clicks"}
	r = p.up()
	r.awaitDelivered("files", 1)
	if got := r.logs.lines("level=WARN", "sink=files", "topic=views"); len(got) != 1 {
		t.Errorf("the log says %q of the topic", got)
	}
	if got := r.logs.lines("level=WARN", "topic=clicks"); len(got) != 0 {
		t.Errorf("the log says %q", got)
	}
	p.wantValues("files", []string{"seen"})
}
