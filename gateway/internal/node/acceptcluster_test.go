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

func TestAcceptancesOfSeveralLanes(t *testing.T) {
	t.Parallel()
	accepted := acceptance{Lane: 0, Receiver: "eu"}
	failed := acceptance{Lane: 1, Receiver: "eu", Error: "no broker answers"}
	unrelated := acceptance{Lane: 0, Receiver: "us", Error: "no broker answers"}
	for name, c := range map[string]struct {
		answers []acceptance
		onlyOne bool
		want    string // "": success
	}{
		"an unrelated receiver is down": {[]acceptance{accepted, unrelated}, false, ""},
		"one lane fails":                {[]acceptance{accepted, unrelated, failed}, false, "except by lane 1, receiver eu: no broker answers. Repeat"},
		"nobody waits":                  {[]acceptance{unrelated}, false, "no receiver waits"},
		"the only receiver fails":       {[]acceptance{failed}, true, "not accepted by lane 1, receiver eu"},
		"all lanes have the cluster":    {nil, true, "nothing to accept"},
	} {
		err := judgeAcceptances("x", c.answers, c.onlyOne)
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
