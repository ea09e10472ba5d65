package node

import (
	"errors"
	"strings"
	"testing"

	"forebay/internal/api"
)

// Two receivers wait for an operator to accept their new Kafka cluster. The brokers of one then
// stop answering. The error must name that receiver.
func TestAcceptClusterNamesWhoGoesOnWaiting(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "orders") // the default receiver is down throughout
	files := p.sinks
	point := func(value string) (us *broker) {
		p.sinks = files
		for _, name := range []string{"eu", "us"} {
			us = newBroker(t, 1, "orders", "views")
			us.produce("orders", 0, name+value)
			p.sinks += strings.Replace(kafkaReceiver(name, us.k.ListenAddrs(), ""), `"orders"`, `"orders", "views"`, 1)
		}
		return us
	}
	point("1")
	r := p.start()
	p.awaitValues("files", "eu1", "us1")
	r.stop()
	us := point("2")
	r = p.start()
	r.awaitFinding("eu", "accept-cluster")
	r.awaitFinding("us", "accept-cluster")
	us.k.Close()
	err := r.AcceptCluster(t.Context(), "kfake")
	if !errors.Is(err, api.ErrConflict) || !strings.Contains(err.Error(), "lane 0, receiver us") ||
		strings.Contains(err.Error(), "receiver default") {
		t.Errorf("the command gives %v", err)
	}
	p.awaitValues("files", "eu1", "us1", "eu2")
}
