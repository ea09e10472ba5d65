package kafkaconn

import (
	"crypto/tls"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"forebay/internal/base/release"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// connected returns a Kafka with the topic a, and a client for the group g.
func connected(t *testing.T) (*kfake.Cluster, *Client) {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "a"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	plain := func() (*tls.Config, error) { return nil, nil }
	k, err := New(Config{
		Brokers: cluster.ListenAddrs(), Group: "g", RequestTimeout: time.Minute,
		Dialer: NewDialer(t.Context(), new(net.Dialer).DialContext, time.Minute, plain),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	return cluster, k
}

func TestBrokersLearnTheMinorVersion(t *testing.T) {
	t.Parallel()
	cluster, k := connected(t)
	var hello atomic.Pointer[kmsg.ApiVersionsRequest]
	cluster.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		hello.Store(req.(*kmsg.ApiVersionsRequest))
		return nil, nil, false
	})
	if _, err := k.Metadata(t.Context(), []string{"a"}); err != nil {
		t.Fatal(err)
	}
	if got := hello.Load().ClientSoftwareVersion; strings.Count(got, ".") != 1 || !strings.HasPrefix(release.Version, got+".") {
		t.Errorf("release %s calls itself %q", release.Version, got)
	}
}
