package kafka

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"forebay/sinks/sinktest"
)

func TestAnOldBrokerIsNamed(t *testing.T) {
	c := fakeCluster(t, kfake.MaxVersions(kversion.V2_4_0()))
	err := made(t, c.settings(newName())).Open(t.Context(), sinktest.Identity(1, 1))
	temporary(t, err)
	if !strings.Contains(err.Error(), "Kafka 2.5 or later") {
		t.Errorf("got %v", err)
	}
}

func TestTooFewBrokersAreNamed(t *testing.T) {
	c := fakeCluster(t, kfake.BrokerConfigs(map[string]string{transactionReplicas: "3", transactionMinISR: "2"}))
	s := made(t, c.settings(newName()))
	p, err := s.newProducer()
	check(t, err)
	defer p.Close()
	// The internal topics may be older than the settings.
	check(t, p.tooFewBrokers(t.Context(), p.name, false))

	c.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable, Count: -1})
	err = s.Open(t.Context(), sinktest.Identity(1, 1))
	temporary(t, err)
	if !strings.Contains(err.Error(), transactionReplicas+"=3, "+transactionMinISR+"=2") {
		t.Errorf("got %v", err)
	}
	if _, err := s.Marks(t.Context()); err == nil || !strings.Contains(err.Error(), transactionReplicas) {
		t.Errorf("before an opening: got %v", err)
	}

	c.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.ClusterAuthorizationFailed, Count: -1})
	check(t, p.tooFewBrokers(t.Context(), p.name, false))
	if err := p.tooFewBrokers(t.Context(), p.name, true); err == nil || !strings.Contains(err.Error(), "may be using Kafka's defaults") {
		t.Errorf("with hidden settings: got %v", err)
	}
}

// The brokers' settings count only until the internal topics are made.
func TestBrokersThatAreDownAreNoFaultOfTheSettings(t *testing.T) {
	c := fakeCluster(t, kfake.SeedTopics(1, "__consumer_offsets", "__transaction_state"),
		kfake.BrokerConfigs(map[string]string{offsetReplicas: "3", transactionReplicas: "3", transactionMinISR: "2"}))
	c.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable, Count: -1})
	p, err := made(t, c.settings(newName())).newProducer()
	check(t, err)
	defer p.Close()
	check(t, p.tooFewBrokers(t.Context(), p.name, false))
	if err := p.tooFewBrokers(t.Context(), p.name, true); err == nil || !strings.Contains(err.Error(), "min.insync.replicas of topic") {
		t.Errorf("below the minimum of replicas: got %v", err)
	}
}
