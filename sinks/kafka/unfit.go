package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"forebay/internal/base/retry"
	"forebay/sinks"
)

const (
	// lookInterval is the time between two looks at brokers that keep a new producer waiting.
	lookInterval = time.Second
	// patience is the wait after which a cause is named that is only likely.
	patience = 8 * time.Second
	// defaultReplicas is Kafka's default for both of its internal topics.
	defaultReplicas = 3

	offsetsTopic      = "__consumer_offsets"
	transactionsTopic = "__transaction_state"

	offsetReplicas      = "offsets.topic.replication.factor"
	transactionReplicas = "transaction.state.log.replication.factor"
	transactionMinISR   = "transaction.state.log.min.isr"
)

// diagnosed runs the first requests for a group. If the brokers cannot serve them, it says why.
// Too few brokers answer only "try again", so it looks for the cause while start waits.
func (c *client) diagnosed(ctx context.Context, name string, start func(context.Context) error) error {
	watched, stop := context.WithCancel(ctx)
	var cause error
	var looking sync.WaitGroup
	looking.Go(func() {
		defer stop()
		for began := time.Now(); cause == nil && retry.Sleep(watched, lookInterval) == nil; {
			cause = c.tooFewBrokers(watched, name, time.Since(began) > patience)
		}
	})
	err := start(watched)
	stop()
	looking.Wait()
	if err == nil || sinks.IsPermanent(err) {
		return err
	}
	if cause != nil && errors.Is(err, context.Canceled) {
		err = cause
	}
	if ctx.Err() == nil && !errors.Is(err, context.DeadlineExceeded) && c.answered.Load() {
		if old := c.tooOld(ctx); old != nil {
			return old
		}
	}
	return err
}

// askOnce sends one request, and tells whether an answer came in time.
func askOnce[R kmsg.Response](ctx context.Context, to kmsg.Requestor, req kmsg.Request) (answer R, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var resp kmsg.Response
	err := new(sinks.Stubborn).Do(ctx, func() (err error) {
		resp, err = to.Request(ctx, req)
		return err
	})
	if err == nil {
		answer, ok = resp.(R)
	}
	return answer, ok
}

// tooOld returns an error if a broker says that it lacks a request that the sink needs.
func (c *client) tooOld(ctx context.Context) (err error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "forebay", "0"
	resp, ok := askOnce[*kmsg.ApiVersionsResponse](ctx, c, req)
	if !ok || resp.ErrorCode != 0 {
		return nil
	}
	has := kversion.FromApiVersionsResponse(resp)
	oldest, _ := versions()
	oldest.EachMaxKeyVersion(func(key, needed int16) {
		if version, known := has.LookupMaxKeyVersion(key); !known || version < needed {
			err = fmt.Errorf("the broker is too old: the sink requires the transaction support of Kafka 2.5 or later, but the broker's version appears to be %s. Upgrade the broker", has.VersionGuess())
		}
	})
	return err
}

// tooFewBrokers returns an error if the cluster is too small for Kafka's internal topics. Unless
// overdue, it wants proof: a missing coordinator, and the setting that explains it.
func (c *client) tooFewBrokers(ctx context.Context, name string, overdue bool) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(offsetsTopic)}, {Topic: kmsg.StringPtr(transactionsTopic)}}
	req.AllowAutoTopicCreation = false
	cluster, ok := askOnce[*kmsg.MetadataResponse](ctx, c, req)
	if !ok || len(cluster.Brokers) == 0 {
		return nil
	}
	const group, transaction = 0, 1
	n, id := int64(len(cluster.Brokers)), int(cluster.Brokers[0].NodeID)
	// Once an internal topic exists, a missing coordinator means only that brokers are down.
	noGroups := c.lacksCoordinator(ctx, name, id, group) && !shows(cluster, offsetsTopic)
	noTransactions := c.lacksCoordinator(ctx, name, id, transaction) && !shows(cluster, transactionsTopic)
	if !noGroups && !noTransactions && (!overdue || n >= defaultReplicas) {
		return nil
	}
	const text = "the Kafka cluster cannot support transactions: the number of running brokers is %d, but %s. " +
		"Start more brokers, or set these properties to %[1]d and restart Kafka"
	keys := []string{offsetReplicas, transactionReplicas, transactionMinISR}
	// ACLs may hide them.
	set, _ := c.readConfigs(ctx, kmsg.ConfigResourceTypeBroker, strconv.Itoa(id), keys)
	exceeds := func(key string) bool { return set.number(key) > n }
	switch {
	case noGroups && exceeds(offsetReplicas), noTransactions && exceeds(transactionReplicas):
		var high []string
		for _, key := range keys {
			if exceeds(key) {
				high = append(high, key+"="+set[key])
			}
		}
		return fmt.Errorf(text, n, "the cluster is configured with "+strings.Join(high, ", "))
	case overdue && exceeds(transactionMinISR): // the topic keeps the value that it was made with
		return fmt.Errorf("the Kafka cluster cannot support transactions: the number of running brokers is %d, but the cluster is configured with %s=%s. "+
			"Start more brokers, or lower min.insync.replicas of topic %s", n, transactionMinISR, set[transactionMinISR], transactionsTopic)
	case overdue && (noGroups || noTransactions) && set[transactionReplicas] == "" && n < defaultReplicas:
		return fmt.Errorf(text, n, "the cluster may be using Kafka's defaults, which assume 3 brokers, for "+strings.Join(keys, ", "))
	}
	return nil
}

// shows tells whether a topic exists, and no ACL hides it.
func shows(cluster *kmsg.MetadataResponse, topic string) bool {
	return slices.ContainsFunc(cluster.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.Topic != nil && *t.Topic == topic && len(t.Partitions) > 0
	})
}

func (c *client) lacksCoordinator(ctx context.Context, name string, broker int, kind int8) bool {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorType, req.CoordinatorKey, req.CoordinatorKeys = kind, name, []string{name}
	resp, ok := askOnce[*kmsg.FindCoordinatorResponse](ctx, c.Broker(broker), req)
	if ok && len(resp.Coordinators) > 0 {
		resp.ErrorCode = resp.Coordinators[0].ErrorCode
	}
	return ok && resp.ErrorCode == kerr.CoordinatorNotAvailable.Code
}
