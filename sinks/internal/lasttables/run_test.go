package lasttables

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/sinks/internal/crosstest"
	"forebay/sinks/registry/registrytest"
)

const (
	// paddingTopic has the records that fill a batch. No sink receives them.
	paddingTopic = "padding"
	// maxStoryRecords exceeds the number of records in any batch of a story.
	maxStoryRecords = 14
	// restartBefore is the index of the batch before which the node is restarted, so that the sinks
	// must also continue from what they find in their destinations.
	restartBefore = 2
	// stallRetries is the number of consecutive failures after which a sink counts as stalled.
	stallRetries = 4
	// statusInterval limits the requests for the status, which is costly with so many sinks.
	statusInterval = 150 * time.Millisecond
)

// run delivers stories through one node, with one topic and one sink for each story.
//
// How a table grows depends on the batches, so they must be the same in every run. The node cuts a
// batch only when it has batchSize records, and the run produces exactly that many at a time.
type run struct {
	t        *testing.T
	node     *node
	kafka    *kgo.Client
	encoders []*crosstest.Encoder
	// outcomes has an entry for each story, by its name.
	outcomes  map[string]*outcome
	batchSize int
}

// deliver returns the outcome of each plan, by its name.
func deliver(t *testing.T, program string, to destination, plans []*plan) map[string]*outcome {
	r := &run{t: t, outcomes: map[string]*outcome{}, batchSize: len(plans) * maxStoryRecords}
	registry := new(registrytest.Registry)
	registryServer := httptest.NewServer(registry)
	defer registryServer.Close()
	topics := []string{paddingTopic}
	var sinks strings.Builder
	for _, p := range plans {
		topics = append(topics, p.Name)
		r.encoders = append(r.encoders, p.NewEncoder(registry))
		r.outcomes[p.Name] = &outcome{config: p.config(to.prepare(p))}
		sinks.WriteString(r.outcomes[p.Name].config)
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, topics...),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	must(t, err)
	defer cluster.Close()
	r.kafka, err = kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	must(t, err)
	defer r.kafka.Close()

	shared := settings{
		"receiver.kafka":  settings{"brokers": quoteAll(cluster.ListenAddrs()), "topics": quoteAll(topics)}.inline(),
		"registries.main": settings{"urls": quoteAll([]string{registryServer.URL}), "timeout": `"1m"`}.inline(),
		"batch":           settings{"interval": `"24h"`, "maxRecords": fmt.Sprint(r.batchSize)}.inline(),
	}
	r.node = newNode(t, program, shared.lines()+sinks.String())
	r.play()

	anonymous := strings.NewReplacer(to.location(), "LOCATION", registryServer.URL, "REGISTRY")
	for _, p := range plans {
		o := r.outcomes[p.Name]
		o.content = to.read(p)
		for _, lines := range [][]string{o.definition, o.reasons, o.warnings} {
			for i := range lines {
				lines[i] = anonymous.Replace(lines[i])
			}
		}
	}
	return r.outcomes
}

func (r *run) play() {
	r.node.start()
	for index := range crosstest.MaxBatches {
		if index == restartBefore {
			r.node.stop()
			r.node.start()
		}
		r.produce(index)
		r.awaitDelivery(index + 1)
	}
	r.checkBatches()
	r.collectRefusals()
	r.node.stop()
}

func (r *run) produce(index int) {
	var records []*kgo.Record
	for _, e := range r.encoders {
		for _, rec := range e.Batch(index) {
			records = append(records, &kgo.Record{Topic: rec.Topic, Key: rec.Key, Value: rec.Value, Timestamp: time.UnixMilli(rec.Timestamp)})
		}
	}
	for len(records) < r.batchSize {
		records = append(records, &kgo.Record{Topic: paddingTopic})
	}
	must(r.t, r.kafka.ProduceSync(r.t.Context(), records...).FirstErr())
}

// sinkStatus has the fields of the API that the run needs. They are the same in every release.
type sinkStatus struct {
	Name, Cursor, State, LastError string
	Retries                        int
	Notices                        []string
}

// awaitDelivery waits until each sink has delivered the batch with a number, or is stalled.
func (r *run) awaitDelivery(batch int) {
	next := fmt.Sprintf("0-%020d", batch+1)
	var waiting []sinkStatus
	asked := time.Now()
	await.That(r.t, fmt.Sprint("the delivery of batch ", batch), func() bool {
		if time.Since(asked) < statusInterval {
			return false
		}
		var status struct {
			Lanes []struct{ Sinks []sinkStatus }
		}
		must(r.t, r.node.call(http.MethodGet, "/api/v1/status", &status))
		asked = time.Now()
		waiting = nil
		for _, s := range status.Lanes[0].Sinks {
			if !r.isSettled(s, batch, s.Cursor == next) {
				waiting = append(waiting, s)
			}
		}
		return len(status.Lanes[0].Sinks) == len(r.outcomes) && len(waiting) == 0
	}, func() string { return fmt.Sprintf("%+v\n%s", waiting, r.node.logTail()) })
}

// isSettled pauses a sink that has stalled, because its further attempts would depend on timing.
func (r *run) isSettled(s sinkStatus, batch int, hasDelivered bool) bool {
	switch o := r.outcomes[s.Name]; {
	case o.stall != nil:
		return true
	case hasDelivered:
		o.warnings = nil
		for _, text := range s.Notices {
			o.warnings = append(o.warnings, "warning "+text)
		}
		return true
	case s.State == "failed" || s.State == "blocked" || s.Retries >= stallRetries:
		o.addStall(batch, s.LastError)
		must(r.t, r.node.call(http.MethodPost, "/api/v1/sinks/"+s.Name+"/pause", new(struct{})))
		return true
	}
	return false
}

// checkBatches fails if the node has cut a batch elsewhere, as its interval can at midnight in UTC.
func (r *run) checkBatches() {
	var list struct{ Batches []struct{ Records int } }
	must(r.t, r.node.call(http.MethodGet, "/api/v1/batches", &list))
	isAsPlanned := len(list.Batches) == crosstest.MaxBatches
	for _, b := range list.Batches {
		isAsPlanned = isAsPlanned && b.Records == r.batchSize
	}
	if !isAsPlanned {
		r.t.Fatalf("the batches have %v records, want %d batches of %d", list.Batches, crosstest.MaxBatches, r.batchSize)
	}
}

func (r *run) collectRefusals() {
	var parked []struct {
		Sink, Reason string
		Offset       int64
	}
	must(r.t, r.node.call(http.MethodGet, "/api/v1/parked", &parked))
	for _, p := range parked {
		r.outcomes[p.Sink].addRefusal(p.Offset, p.Reason)
	}
}
