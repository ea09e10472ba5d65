package kafkaconn

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl"

	"forebay/internal/base/release"
	"forebay/internal/record"
)

// MaxResponse is the largest response that is read at all, in bytes.
const MaxResponse = 256 << 20

// Config says how to reach a cluster. It has no defaults.
type Config struct {
	Brokers  []string // host:port of the brokers that are asked first
	ClientID string
	Group    string // the consumer group that the queries are about
	Dialer   *Dialer
	Login    sasl.Mechanism // nil: none
	// MaxVersion caps requests at those of a Kafka release, such as "2.1.0". "" is no cap.
	MaxVersion string
	// RequestTimeout is how long a broker may be silent, beyond the wait that a request asks for.
	RequestTimeout time.Duration
}

// Client queries brokers for topics, offsets, epochs and records. A hanging broker delays only the
// requests sent to it. Safe for concurrent use.
type Client struct {
	client *kgo.Client
	group  string

	mu        sync.Mutex
	leaders   map[Key]Leader            // the last known leaders
	ids       map[string]record.TopicID // the incarnations that those leaders belong to
	lower     map[Key]int               // answers in a row with a lower epoch than the known one
	connected map[int32]time.Time       // by broker: see Connected
	sessions  map[int32]*fetchSession   // by broker
}

// New returns a client. It opens no connection yet.
func New(c Config) (*Client, error) {
	minor := strings.Join(strings.Split(release.Version, ".")[:2], ".")
	opts := []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...), kgo.ClientID(c.ClientID), kgo.Dialer(c.Dialer.dial),
		kgo.DisableClientMetrics(),
		kgo.RequestTimeoutOverhead(c.RequestTimeout), kgo.RequestRetries(2),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.BrokerMaxReadBytes(MaxResponse), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.SoftwareNameAndVersion("forebay", minor),
	}
	if versions := kversion.FromString(c.MaxVersion); versions != nil {
		opts = append(opts, kgo.MaxVersions(versions))
	}
	if c.Login != nil {
		opts = append(opts, kgo.SASL(c.Login))
	}
	return newClient(c.Group, opts...)
}

func newClient(group string, opts ...kgo.Opt) (*Client, error) {
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, err
	}
	return &Client{
		client: client, group: group, leaders: make(map[Key]Leader), ids: make(map[string]record.TopicID),
		connected: make(map[int32]time.Time), sessions: make(map[int32]*fetchSession),
	}, nil
}

// Separate returns a client with the same settings and connections of its own. It starts from the
// given broker's address, because the configured brokers may be gone. The caller closes it.
func (k *Client) Separate(ctx context.Context, broker int32) (*Client, error) {
	resp, err := askAnyBroker[*kmsg.MetadataResponse](ctx, k, queryTimeout, func() kmsg.Request {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all topics
		return req
	})
	if err != nil {
		return nil, fmt.Errorf("looking up the address of broker %d: %w", broker, err)
	}
	for _, b := range resp.Brokers {
		if b.NodeID == broker {
			seed := kgo.SeedBrokers(net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
			return newClient(k.group, append(slices.Clone(k.client.Opts()), seed)...)
		}
	}
	return nil, fmt.Errorf("the cluster metadata has no address for broker %d", broker)
}

// Close ends the client's requests and connections.
func (k *Client) Close() { k.client.Close() }

// queryTimeout bounds a query.
const queryTimeout = 10 * time.Second

// hedgeDelay is how long a request may take before another broker is asked as well.
const hedgeDelay = time.Second

// askAnyBroker returns the first successful response. It starts another attempt after each
// hedgeDelay, up to three. It fails when all started attempts have failed. Each attempt builds its
// own request.
func askAnyBroker[R kmsg.Response](
	ctx context.Context, k *Client, limit time.Duration, request func() kmsg.Request,
) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	type answer struct {
		resp R
		err  error
	}
	answers := make(chan answer, 3)
	ask := func() {
		resp, err := k.client.Request(ctx, request())
		typed, _ := resp.(R)
		answers <- answer{typed, err}
	}
	go ask()
	again := time.NewTicker(hedgeDelay)
	defer again.Stop()
	asked, failed := 1, 0
	for {
		select {
		case a := <-answers:
			failed++
			if a.err == nil || failed == asked {
				return a.resp, a.err
			}
		case <-again.C:
			if asked < cap(answers) {
				asked++
				go ask()
			}
		}
	}
}

// eachLeader sends one request to each leader of the partitions. It sends them concurrently,
// because a dead broker takes long to fail. begin creates a request, add puts a partition into it,
// and take gets the responses one at a time. The result is the last error.
func eachLeader[Q kmsg.Request, R kmsg.Response](
	ctx context.Context, k *Client, keys []Key, begin func() Q, add func(Q, Key, Leader), take func(R),
) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	requests := make(map[int32]Q)
	for _, p := range keys {
		l, ok := k.Leader(p)
		if !ok {
			continue
		}
		req, begun := requests[l.Broker]
		if !begun {
			req = begin()
			requests[l.Broker] = req
		}
		add(req, p, l)
	}
	type answer struct {
		resp kmsg.Response
		err  error
	}
	answers := make(chan answer, len(requests))
	for broker, req := range requests {
		go func() {
			resp, err := k.request(ctx, broker, req)
			answers <- answer{resp, err}
		}()
	}
	var failed error
	for range requests {
		a := <-answers
		if a.err != nil {
			failed = a.err
			continue
		}
		if typed, ok := a.resp.(R); ok {
			take(typed)
		}
	}
	return failed
}
