package e2e_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
)

// application starts Java's consumer with the new group protocol. It ends after n records, or
// when Kafka refuses it. output waits for that.
func (b *broker) application(topic string, n int) (output func() string) {
	var running sync.WaitGroup
	var out string
	running.Go(func() {
		ctx, cancel := context.WithTimeout(b.t.Context(), await.Patience)
		defer cancel()
		out, _ = b.cluster.Tool(ctx, "org.apache.kafka.tools.consumer.ConsoleConsumer",
			"--bootstrap-server", b.cluster.Internal()[0], "--topic", topic, "--group", b.prefix,
			"--from-beginning", "--max-messages", fmt.Sprint(n),
			"--consumer-property", "group.protocol=consumer", "--consumer-property", "client.id=billing")
	})
	b.t.Cleanup(running.Wait)
	return func() string { running.Wait(); return out }
}

// An application with group.protocol=consumer gets all its records, although the gateway is given
// its group. The gateway goes on where the application has stopped. Then the application returns.
func TestAnApplicationKeepsItsGroup(t *testing.T) {
	var b *broker
	switch {
	case realkafka.Before(3, 9):
		t.Skip("skipped: this Kafka has only classic groups")
	case realkafka.Before(4, 0):
		b = newBroker(t, realkafka.Start(t, realkafka.Options{Set: []string{
			"group.coordinator.rebalance.protocols=classic,consumer", "group.consumer.migration.policy=bidirectional",
		}}))
	default:
		b = newBroker(t, sharedKafka(t))
	}
	topic := b.topic("t", 3)
	s := b.settings(topic)
	s.kafka = `sessionTimeout = "6s"`
	g, p := newGateway(t, s), b.producer(topic, 1)
	send := func() {
		p.send(t.Context(), 300, func(random *rand.Rand) *kgo.Record {
			return &kgo.Record{Key: data(random, 8), Value: []byte("invoice")}
		})
	}
	getsAll := func(output func() string) {
		g.unready("consumers other than Forebay (host 127.0.0.1; client ID billing")
		send()
		if out := output(); strings.Count(out, "invoice\n") != 300 {
			t.Fatalf("the application did not get its 300 records:\n%s", out)
		}
	}
	output := b.application(topic, 300)
	await.That(t, "the application to join", func() bool {
		groups, _ := b.admin.DescribeConsumerGroups(t.Context(), s.group)
		return len(groups[s.group].Members) == 1
	})
	g.start()
	getsAll(output)
	o := newOracle(g, b, topic)
	o.expected.next = b.ends(topic)
	g.ready(await.Patience)
	send()
	o.delivered(await.Patience)

	output = b.application(topic, 300)
	if realkafka.Before(4, 0) { // Kafka gives the group to the application
		getsAll(output)
	} else if out := output(); !strings.Contains(out, "custom assignor") {
		t.Fatalf("Kafka did not refuse the application:\n%s", out)
	}
	send()
	o.delivered(await.Patience)
	g.stop()
}

func TestShareAndStreamsGroups(t *testing.T) {
	if realkafka.Before(4, 2) {
		t.Skip("skipped: this Kafka has no share or streams groups by default")
	}
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 1)
	refused := func(group, words string) *gateway {
		s := b.settings(topic)
		s.group = group
		g := newGateway(t, s)
		g.start()
		g.unready(words)
		return g
	}

	share := kmsg.NewPtrShareGroupHeartbeatRequest()
	share.GroupID, share.MemberID, share.SubscribedTopicNames = b.prefix+"-share", "billing", []string{topic}
	b.retry("a member of a share group", func() error {
		resp, err := share.RequestWith(t.Context(), b.client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	refused(share.GroupID, "is a share group").stop()

	streams := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	streams.Group, streams.MemberID, streams.ProcessID = b.prefix+"-streams", "billing", new("billing")
	streams.RebalanceTimeoutMillis = 60_000
	streams.ActiveTasks, streams.StandbyTasks, streams.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	streams.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{topic}}},
	}
	beat := func() error {
		// franz-go cannot route this request.
		resp, err := streams.RequestWith(t.Context(), b.client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	b.retry("a member of a streams group", beat)
	g := refused(streams.Group, "is in use by a Kafka Streams application (host 127.0.0.1")
	streams.MemberEpoch, streams.Topology = -1, nil
	b.retry("the member to leave", beat)
	g.ready(await.Patience)
	g.stop()
}
