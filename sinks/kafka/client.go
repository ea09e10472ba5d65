package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"forebay/internal/base/retry"
	"forebay/internal/base/setting"
	"forebay/sinks"
)

const (
	// dialTimeout bounds the making of one connection, with its TLS handshake.
	dialTimeout = 10 * time.Second
	// askTimeout bounds one request to the brokers, with its retries.
	askTimeout = time.Minute
	// requestRetries bounds the library's own retries of a request, for example while connections
	// are refused. It does not bound those of records.
	requestRetries = 6
)

// client is a connection to the cluster that notes what goes wrong on the wire.
type client struct {
	*kgo.Client
	// unanswered counts the requests of transactions that were sent and got no answer.
	unanswered atomic.Int64
	// answered is true once a broker has answered a request that needs a login.
	answered atomic.Bool
	// trouble is the last error of a connection, or nil.
	trouble atomic.Pointer[error]
	// loginExpires means that a refused login may work with the next token or ticket.
	loginExpires bool
}

// newClient makes a client. It connects when it is first used.
func (s *Sink) newClient(more ...kgo.Opt) (*client, error) {
	c := &client{}
	oldest, newest := versions()
	backoff := retry.Schedule{Initial: 20 * time.Millisecond, Max: time.Second, Jitter: 0.2}
	options := append(more,
		kgo.SeedBrokers(s.cfg.Brokers...), kgo.ClientID(s.cfg.ClientID), kgo.Dialer(s.connect),
		kgo.MinVersions(oldest), kgo.MaxVersions(newest), kgo.DisableClientMetrics(), kgo.WithHooks(c),
		kgo.RequestRetries(requestRetries), kgo.RetryBackoffFn(backoff.Delay),
		kgo.MetadataMinAge(250*time.Millisecond), // a new leader of a partition is found soon
	)
	if s.login != nil {
		c.loginExpires = s.login.Expires()
		options = append(options, kgo.SASL(s.login))
	}
	var err error
	if c.Client, err = kgo.NewClient(options...); err != nil {
		return nil, sinks.Permanent(fmt.Errorf("creating a Kafka client: %w", err))
	}
	return c, nil
}

// versions bounds the versions of requests. DESIGN.md explains the upper bounds. The lower ones
// are those of Kafka 2.5, which brought stable reads of offsets and the abort by a new epoch.
func versions() (oldest, newest *kversion.Versions) {
	oldest, newest = new(kversion.Versions), kversion.Stable()
	oldest.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 7)
	oldest.SetMaxKeyVersion(kmsg.InitProducerID.Int16(), 3)
	newest.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 7)
	newest.SetMaxKeyVersion(kmsg.Produce.Int16(), 11)
	newest.SetMaxKeyVersion(kmsg.TxnOffsetCommit.Int16(), 4)
	newest.SetMaxKeyVersion(kmsg.EndTxn.Int16(), 4)
	return oldest, newest
}

// connect opens a connection. It reads the certificates each time, because they may be renewed.
func (s *Sink) connect(ctx context.Context, network, address string) (net.Conn, error) {
	config, err := s.currentTLS()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := s.dial(ctx, network, address)
	if err != nil || config == nil {
		return conn, err
	}
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(address)
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("TLS handshake with %s: %w", address, err)
	}
	return secure, nil
}

// currentSASL returns the SASL settings with the current values of the secrets.
func (s *Sink) currentSASL() *setting.SASL {
	return s.cfg.SASL.Renewed(func(key string, loaded setting.Secret) string {
		return s.env.Secret("sasl."+key, loaded)
	})
}

// OnBrokerConnect implements [kgo.HookBrokerConnect].
func (c *client) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	c.note(err)
}

// OnBrokerWrite implements [kgo.HookBrokerWrite].
func (c *client) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	c.note(err)
	if transactional(key) {
		c.unanswered.Add(1)
	}
}

// OnBrokerRead implements [kgo.HookBrokerRead].
func (c *client) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	c.note(err)
	if err == nil && transactional(key) {
		c.unanswered.Add(-1)
	}
	if err == nil && (key == kmsg.Metadata.Int16() || key == kmsg.FindCoordinator.Int16()) {
		c.answered.Store(true)
	}
}

func (c *client) note(err error) {
	if err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
		c.trouble.Store(&err)
	}
}

func transactional(key int16) bool {
	switch kmsg.Key(key) {
	case kmsg.Produce, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn:
		return true
	}
	return false
}

// explain adds advice for the operator to the errors that it knows. It leaves others unchanged.
func (c *client) explain(err error) error {
	switch {
	case c.loginExpires && errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Errorf("%w: if this persists, check the sink's sasl settings", err)
	case isAny(err, kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState):
		return sinks.Permanent(fmt.Errorf("%w: check the sink's sasl settings", err))
	case isAny(err, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed):
		return fmt.Errorf("%w: the sink needs the permissions Write and DescribeConfigs on its topics, Create on topics that it creates, "+
			"Read on its configured topic and its consumer groups, and Write on its transactional IDs", err)
	}
	if trouble := c.trouble.Load(); trouble != nil && isAny(err, context.DeadlineExceeded, errOverrun) {
		return fmt.Errorf("timed out after a connection failure (%s): %w", (*trouble).Error(), err)
	}
	return err
}

func isAny(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// ask runs a request until the brokers give an answer that is not "try again". It returns as soon
// as ctx ends. The request may then run on until its client is closed, so the caller must not read
// its results after an error.
func ask(ctx context.Context, request func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	schedule := retry.Schedule{Initial: time.Millisecond, Max: 250 * time.Millisecond}
	var calls sinks.Stubborn
	for n := 1; ; n++ {
		err := calls.Do(ctx, func() error { return request(ctx) })
		if !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) {
			return err
		}
		if ended := retry.Sleep(ctx, schedule.Delay(n)); ended != nil {
			return fmt.Errorf("%w: %w", ended, err)
		}
	}
}
