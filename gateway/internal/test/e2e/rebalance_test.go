package e2e_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"forebay/internal/test/await"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kadm"
)

// idleMember is a foreign member of a gateway's group. It gets no partitions, and only makes the
// group rebalance.
type idleMember struct{ joined chan struct{} }

func (s *idleMember) Setup(sarama.ConsumerGroupSession) error   { s.joined <- struct{}{}; return nil }
func (s *idleMember) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (s *idleMember) ConsumeClaim(session sarama.ConsumerGroupSession, _ sarama.ConsumerGroupClaim) error {
	<-session.Context().Done()
	return nil
}

// Name returns the name of the program's strategy. Kafka admits no member with another.
func (s *idleMember) Name() string { return "forebay-lanes" }

func (s *idleMember) Plan(
	map[string]sarama.ConsumerGroupMemberMetadata, map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	return nil, errors.New("the gateway was there first, and leads the group")
}

func (s *idleMember) AssignmentData(string, map[string][]int32, int32) ([]byte, error) {
	return nil, nil
}

func (s *idleMember) SubscriptionUserData([]string) ([]byte, error) {
	return json.Marshal(map[string]string{"i-am": "an idle member"})
}

// visit joins a group as an idleMember and leaves again. That causes two rebalances.
func (b *broker) visit(group, topic string) {
	b.t.Helper()
	s := &idleMember{joined: make(chan struct{}, 100)}
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{s}
	member, err := sarama.NewConsumerGroup(b.cluster.Internal(), group, config)
	if err != nil {
		b.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(b.t.Context())
	done := make(chan error, 1)
	go func() { done <- member.Consume(ctx, []string{topic}, s) }()
	select {
	case <-s.joined:
	case err := <-done:
		b.t.Errorf("a second member could not join the group: %v", err)
		done <- nil
	case <-time.After(30 * time.Second):
		b.t.Error("a second member did not get into the group within 30 s")
	}
	cancel()
	_ = <-done // the error of the ended session
	if err := member.Close(); err != nil {
		b.t.Error(err)
	}
}

// FAULTS row 28: the group rebalances every few seconds, without a gap or a repeat. A second
// member comes and goes, and the gateway's own membership is removed.
func TestRebalances(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 3)
	g := newGateway(t, b.settings(topic))
	g.up()
	o := newOracle(g, b, topic)
	p := b.producer(topic, 27)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	wait := p.stream(ctx, 3000, mixed)
	await.That(t, "the first records",
		func() bool { o.output.scan(t); return o.output.got.count() > 0 }, g.show)
	rounds, before := size(3, 20), g.generation()
	for i := range rounds {
		b.visit(g.settings.group, topic)
		if i%2 == 1 { // as an operator's tool would
			leave := kadm.LeaveGroup(g.settings.group).InstanceIDs("forebay-lane-0").Reason("test")
			if _, err := b.admin.LeaveGroup(t.Context(), leave); err != nil {
				t.Fatal(err)
			}
			// The gateway's old claims continue until it notices. The next visitor must not come
			// first.
			await.That(t, "the gateway to join again",
				func() bool { return b.inGroup(g.settings.group, "forebay-lane-0") }, g.show)
		}
		o.offsets()
		o.goesOn(15 * time.Second)
	}
	if sessions := g.generation() - before; sessions < float64(rounds) {
		t.Errorf("%v sessions in %d rounds: it did not rebalance", sessions, rounds)
	}
	t.Logf("%v sessions in %d rounds", g.generation()-before, rounds)
	cancel()
	wait()
	o.delivered(time.Minute)
	o.acknowledged(p)
	g.stop()
	o.verify()
}

// goesOn waits until the log has Kafka's current records, and each partition has some in the
// files.
func (o *oracle) goesOn(within time.Duration) {
	o.t.Helper()
	ends := o.b.ends(o.expected.topics...)
	await.Within(o.t, "new records to arrive", within, func() bool {
		o.g.alive()
		o.output.scan(o.t)
		for p, end := range ends {
			entries := o.output.got[p]
			if (end > 0 && o.g.partition(p.topic, p.partition).Next < end) || len(entries) == 0 {
				return false
			}
		}
		return true
	}, o.g.show)
}

// A second gateway with the same name and group is not ready, and says who owns the group. The
// first notices nothing. A gateway that starts afresh after kill -9 is not taken for a second one.
func TestAnotherGatewayUnderTheSameName(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 2)
	g := newGateway(t, b.settings(topic))
	g.up()
	o := newOracle(g, b, topic)
	p := b.producer(topic, 28)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	wait := p.stream(ctx, 1000, mixed)
	await.That(t, "the first records",
		func() bool { o.output.scan(t); return o.output.got.count() > 0 }, g.show)
	sessions := g.generation()
	other := newGateway(t, b.settings(topic))
	other.start()
	other.awaitLog("is in use by another gateway", 30*time.Second)
	other.unready("receiver.kafka.group")
	other.stop()
	if now := g.generation(); now != sessions {
		t.Errorf("the first gateway has had %v sessions, and %v before the second came", now, sessions)
	}
	o.goesOn(20 * time.Second)
	cancel()
	wait()
	o.delivered(time.Minute)
	g.kill9()
	anew := newGateway(t, b.settings(topic))
	anew.up()
	anew.awaitLog("starts at offsets that a previous gateway", 30*time.Second)
	if strings.Contains(anew.log(), "receiver.kafka.group to a name that only") {
		t.Errorf("a false alarm:\n%s", anew.log())
	}
	anew.stop()
	g.up()
	g.stop()
	o.verify()
}
