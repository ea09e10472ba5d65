package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

// The second sink knows the cluster by another address, so the configuration shows no loop.
func TestASinkDoesNotWriteWhereTheGatewayReads(t *testing.T) {
	b := newBroker(t, 1, "in")
	p := newPlace(t, b, "in")
	p.sinks = fmt.Sprintf(`[sinks.clean.kafka]
brokers = [%q]
topic = "out"
create = true
topicConfig = { "retention.ms" = "-1" }
[sinks.loop.kafka]
brokers = [%q]
topic = "in"
`, p.brokers[0], testserver.NewProxy(t, p.brokers[0]).Addr)
	r := p.start()
	b.produce("in", 0, numbers(0, 10)...)
	r.awaitDelivered("clean", 10)
	if got := r.awaitSink("loop", "failed").LastError; !strings.Contains(got, "is also listed in receiver.kafka.topics") {
		t.Errorf("the sink says %q, want it to name the loop", got)
	}
	r.stop()
}

func TestStatusWarnsOfACopyThatEmptiesItself(t *testing.T) {
	t.Parallel()
	b, far := newBroker(t, 3, "in"), newBroker(t, 1, "other")
	p := newPlace(t, b, "in")
	p.sinks = fmt.Sprintf(`[sinks.copy]
mapping.columns = [{ name = "timestamp", value = "1000" }]
kafka = { brokers = [%q], topic = "out", create = true, like = "source" }
`, far.k.ListenAddrs()[0])
	r := p.start()
	b.produce("in", 2, "old")
	r.awaitProblem("sinkDestination", "copy", "retains records for 7 days")
	if made, err := far.admin.ListTopics(t.Context(), "out"); err != nil || len(made["out"].Partitions) != 3 {
		t.Errorf("got %v and %v, want 3 partitions", made, err)
	}
	r.stop()
}

// withPattern makes a place's receiver read by a pattern. more holds further keys for the
// receiver's table.
func (p *place) withPattern(pattern, more string) {
	p.kafka = fmt.Sprintf("topicsPattern = '%s'\n%s", pattern, more)
}

func (b *broker) topics() []string {
	b.t.Helper()
	listed, err := b.admin.ListTopics(b.t.Context())
	if err != nil {
		b.t.Fatal(err)
	}
	return listed.Names()
}

// The pattern matches all that the sinks write. It leaves out the topics that the configuration
// shows. A topic that only a record names is refused at its first write, unless it is excluded.
func TestAPatternLeavesOutWhatTheSinksWrite(t *testing.T) {
	b := newBroker(t, 1, "in")
	p := newPlace(t, b)
	p.withPattern(".*", `topicsExclude = ['.*\.clean']`)
	sink := func(name, topic string) string {
		return fmt.Sprintf(`[sinks.%[1]s]
refused = "park"
topics = ["in"]
mapping.columns = [{ name = "topic", value = '%[2]s' }]
kafka = { brokers = [%[3]q], topic = %[1]q, create = true, topicConfig = { "retention.ms" = "-1" } }
`, name, topic, p.brokers[0])
	}
	p.sinks += sink("own", "nil") + sink("constant", `"fixed"`) + sink("excluded", `topic + ".clean"`) + sink("loop", `topic + ".again"`)
	r := p.start()
	b.produce("in", 0, numbers(0, 10)...)
	for _, name := range []string{"own", "constant", "excluded"} {
		r.awaitDelivered(name, 10)
	}
	await.That(t, "the loop to be refused", func() bool { return r.sink("loop").Parked == 10 })
	if got := r.parked()[0].Reason; !strings.Contains(got, "matches receiver.kafka.topicsPattern") {
		t.Errorf("the reason is %q, want it to name the pattern", got)
	}
	if got, want := b.topics(), []string{"constant", "excluded", "fixed", "in", "in.clean", "loop", "own"}; !slices.Equal(got, want) {
		t.Errorf("Kafka has the topics %q, want %q", got, want)
	}
	// When the receiver has found this topic, it has also seen those of the sinks.
	if _, err := b.admin.CreateTopic(t.Context(), 1, 1, nil, "last"); err != nil {
		t.Fatal(err)
	}
	b.produce("last", 0, numbers(10, 1)...)
	r.awaitNext("last", 0, 1)
	if got := r.lane0().Partitions; len(got) != 2 {
		t.Errorf("the gateway reads %v, want only in and last", got)
	}
	r.stop()
}

// A pattern cannot leave out a topic that a sink reaches by a second address, or one that is
// already being read. Sinks that write such topics fail.
func TestASinkThatAPatternCannotLeaveOutIsRefused(t *testing.T) {
	b := newBroker(t, 1, "in")
	p := newPlace(t, b)
	p.withPattern(".*", "")
	r := p.start()
	b.produce("in", 0, numbers(0, 5)...)
	r.awaitNext("in", 0, 5)
	r.stop()

	p.sinks += fmt.Sprintf("[sinks.known.kafka]\nbrokers = [%q]\ntopic = \"in\"\n[sinks.far.kafka]\nbrokers = [%q]\ntopic = \"out\"\ncreate = true\n",
		p.brokers[0], testserver.NewProxy(t, p.brokers[0]).Addr)
	r = p.start()
	for _, name := range []string{"known", "far"} {
		if got := r.awaitSink(name, "failed").LastError; !strings.Contains(got, "Add the topic to topicsExclude") {
			t.Errorf("sink %s says %q, want it to name the loop", name, got)
		}
	}
	b.produce("in", 0, numbers(5, 5)...)
	r.awaitNext("in", 0, 10)
	r.stop()
}
