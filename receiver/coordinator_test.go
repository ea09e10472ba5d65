package receiver

import (
	"context"
	"net"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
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
	k := &kafka{client: client, group: "g"}
	query := func() error {
		if _, err := k.describe(t.Context()); err != nil {
			return err
		}
		_, err := k.committed(t.Context(), []key{{"a", 0}})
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
	_ = poll(t, "an answer of the new coordinator", query, func(err error) bool { return err == nil })
}
