package receiver

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Long polls of quiet brokers must not use up the budget. A busy broker would wait behind them.
func TestManyQuietBrokersArePolledAtOnce(t *testing.T) {
	t.Parallel()
	const brokers = 12
	cluster, err := kfake.NewCluster(kfake.NumBrokers(brokers), kfake.SeedTopics(brokers, "a"),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	for p := range int32(brokers) {
		if err := cluster.MoveTopicPartition("a", p, p); err != nil {
			t.Fatal(err)
		}
	}
	polling, all, over := map[int32]bool{}, make(chan struct{}), make(chan struct{})
	allPoll := sync.OnceFunc(func() { close(all) })
	var sleeping atomic.Int32
	cluster.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		polling[cluster.CurrentNode()] = true
		if len(polling) == brokers {
			allPoll()
		}
		sleeping.Add(1)
		defer sleeping.Add(-1)
		select {
		case <-over:
		default:
			cluster.SleepControl(func() { <-over })
		}
		return nil, nil, false
	})
	start(t, (&broker{k: cluster}).config("a"), newMemLog(t))
	select {
	case <-all:
	case <-time.After(8 * time.Second): // before a request times out and frees its share
		t.Error("some brokers are not polled while the others wait for records")
	}
	close(over)
	// kfake leaks the control functions that are still asleep when it closes.
	poll(t, "the end of the long polls", sleeping.Load, func(n int32) bool { return n == 0 })
}
