// Package kafkacheck checks a Kafka cluster for `forebay validate --connect`, on behalf of a
// receiver or the Kafka sink. It checks broker connectivity, authentication, topics, and the
// permissions on topics and groups.
//
// The checks never create a topic or join a group. They also never look up a group's coordinator,
// because that request makes a new cluster create the __consumer_offsets topic.
package kafkacheck

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/base/kafkaauth"
	"forebay/internal/base/preflight"
	"forebay/internal/base/setting"
)

// Config says how to reach a cluster.
type Config struct {
	Brokers  []string
	ClientID string
	// TLS and SASL may be nil.
	TLS  *setting.ClientTLS
	SASL *setting.SASL
}

// Cluster is a cluster of which one broker has answered. It is safe for concurrent use.
type Cluster struct {
	client  *kgo.Client
	address string
	id      string
	brokers []kmsg.MetadataResponseBroker
}

// Request implements [kmsg.Requestor]. It asks the broker that has answered first.
func (c *Cluster) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return c.client.SeedBrokers()[0].Request(ctx, req)
}

// attempt is the outcome of the login to one of the configured brokers.
type attempt struct {
	address string
	cluster *Cluster
	err     error
}

// Run reports on each broker. It calls use as soon as one answers, so that a broker that hangs
// does not use up the time. It does not call use if none answers.
func Run(ctx context.Context, cfg Config, report preflight.Report, use func(*Cluster)) {
	attempts := make(chan attempt, len(cfg.Brokers))
	for _, address := range cfg.Brokers {
		go func() {
			cluster, err := cfg.logIn(ctx, address)
			attempts <- attempt{address, cluster, err}
		}()
	}
	var first *Cluster
	var failed []attempt
	var using sync.WaitGroup
	for range cfg.Brokers {
		a := <-attempts
		if a.err != nil {
			failed = append(failed, a)
			continue
		}
		defer a.cluster.client.Close()
		if first != nil {
			cfg.reportFurther(a.cluster, first, report)
			continue
		}
		first = a.cluster
		cfg.reportAnswer(first, report)
		using.Go(func() { cfg.checkAdvertised(ctx, first, report) })
		using.Go(func() { use(first) })
	}
	for _, a := range failed {
		status := preflight.Failed
		if first != nil {
			status = preflight.Warning // one is enough to find the others
		}
		report.About("broker %s", a.address).Reportf(status, "%s", cfg.explain(a.err))
	}
	using.Wait()
}

func (cfg Config) reportAnswer(c *Cluster, report preflight.Report) {
	login := "connected without SASL authentication"
	if cfg.SASL != nil {
		login = "connected and authenticated"
	}
	report.About("broker %s", c.address).OKf("%s; the cluster has %s", login, preflight.Count(len(c.brokers), "broker"))
}

func (cfg Config) reportFurther(c, first *Cluster, report preflight.Report) {
	if c.id == first.id {
		cfg.reportAnswer(c, report)
		return
	}
	report.About("broker %s", c.address).Failf("this broker belongs to Kafka cluster %s, but %s belongs to cluster %s: list the brokers of only one cluster", c.id, first.address, first.id)
}

// logIn connects to one broker, and asks it for the others.
func (cfg Config) logIn(ctx context.Context, address string) (*Cluster, error) {
	encryption, err := cfg.TLS.Load()
	if err != nil {
		return nil, err
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(address), kgo.ClientID(cfg.ClientID), kgo.DisableClientMetrics(), kgo.WithContext(ctx),
		kgo.Dialer(dialer(encryption)), kgo.RequestTimeoutOverhead(time.Minute),
	}
	if cfg.SASL != nil {
		options = append(options, kgo.SASL(kafkaauth.NewLogin(func() *setting.SASL { return cfg.SASL })))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	c := &Cluster{client: client, address: address}
	resp, err := noTopics().RequestWith(ctx, c)
	if err != nil {
		client.Close()
		return nil, err
	}
	if resp.ClusterID != nil {
		c.id = *resp.ClusterID
	}
	c.brokers = resp.Brokers
	return c, nil
}

func dialer(encryption *tls.Config) func(ctx context.Context, network, address string) (net.Conn, error) {
	if encryption == nil {
		return new(net.Dialer).DialContext
	}
	return (&tls.Dialer{Config: encryption}).DialContext
}

func noTopics() *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all
	return req
}

// checkAdvertised reports the brokers that cannot be reached at the address that Kafka gives out.
func (cfg Config) checkAdvertised(ctx context.Context, c *Cluster, report preflight.Report) {
	var asking sync.WaitGroup
	for _, b := range c.brokers {
		address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		if address == c.address {
			continue
		}
		asking.Go(func() {
			about := report.About("broker %d at its advertised address %s", b.NodeID, address)
			_, err := noTopics().RequestWith(ctx, c.client.Broker(int(b.NodeID)))
			if network, ok := errors.AsType[*net.OpError](err); ok && network.Op == "dial" {
				about.Failf("cannot connect (%v): correct advertised.listeners on that broker, or allow network access to it", network.Err)
			} else if err != nil {
				about.Failf("%s", cfg.explain(err))
			}
		})
	}
	asking.Wait()
}

// errNoAnswer is for a response that lacks what was asked for.
func errNoAnswer(what string) error {
	return fmt.Errorf("the broker's response does not include the %s", what)
}
