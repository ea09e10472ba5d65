package kafkaconn

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"forebay/internal/test/await"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The metadata still lists the dead broker, but another broker is now the coordinator.
func TestQueriesOfTheGroupLeaveADeadCoordinator(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(1, "a"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	var mu sync.Mutex
	dead, conns := "", map[net.Conn]string{}
	open := func(ctx context.Context, network, address string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()
		if address == dead {
			return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			conns[conn] = address
		}
		return conn, err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(open))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	k := &Client{client: client, group: "g"}
	query := func() error {
		if _, err := k.Describe(t.Context()); err != nil {
			return err
		}
		_, err := k.Committed(t.Context(), []Key{{"a", 0}})
		return err
	}
	if err := query(); err != nil {
		t.Fatal(err)
	}
	first := cluster.CoordinatorFor("g")
	for cluster.CoordinatorFor("g") == first {
		cluster.RehashCoordinators()
	}
	mu.Lock()
	dead = cluster.ListenAddrs()[first]
	for conn, address := range conns {
		if address == dead {
			_ = conn.Close()
		}
	}
	mu.Unlock()
	await.Success(t, "the new coordinator", query)
}

func TestARefusedQueryIsNotRepeated(t *testing.T) {
	t.Parallel()
	cluster, k := connected(t)
	var asked atomic.Int32
	cluster.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		asked.Add(1)
		resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
		resp.Groups = []kmsg.DescribeGroupsResponseGroup{{Group: "g", ErrorCode: kerr.GroupAuthorizationFailed.Code}}
		return resp, nil, true
	})
	if _, err := k.Describe(t.Context()); !errors.Is(err, kerr.GroupAuthorizationFailed) || asked.Load() != 1 {
		t.Errorf("%v after %d requests", err, asked.Load())
	}
}

// At Kafka's first start, there is no coordinator until the offsets topic has been created.
func TestAQueryWaitsForTheFirstCoordinator(t *testing.T) {
	t.Parallel()
	cluster, k := connected(t)
	cluster.ControlKey(int16(kmsg.FindCoordinator), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
		resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: "g", ErrorCode: kerr.CoordinatorNotAvailable.Code}}
		return resp, nil, true
	})
	if _, err := k.Committed(t.Context(), []Key{{"a", 0}}); err != nil {
		t.Error(err)
	}
}
