package node

import (
	"fmt"
	"slices"
	"testing"

	"forebay/receiver/httpin"
)

// post sends that many records to the receiver web.
func (r *running) post(topic string, records int) httpin.Answer {
	return r.posts.Router().Send(r.t.Context(), &httpin.Post{
		Receiver: "web", Topic: topic, Values: slices.Repeat([][]byte{[]byte("v")}, records),
	})
}

func webReceiver(t *testing.T) string {
	return fmt.Sprintf("[receivers.web.http]\nlisten = %q\n", freeAddress(t))
}

func TestAKafkaReceiverCannotTakeTheNameOfAnHTTPReceiver(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "orders")
	b.produce("orders", 0, "k0")
	p := newPlace(t, nil)
	files := p.sinks
	p.sinks = files + webReceiver(t)
	r := p.startWithout()
	r.awaitLead()
	if a := r.post("orders", 1); a.Outcome != httpin.Stored {
		t.Fatalf("%+v", a)
	}
	r.stop()

	p.sinks = files + kafkaReceiver("web", b.k.ListenAddrs(), "")
	r = p.startWithout()
	r.awaitFinding("web", "HTTP receiver", "rename this receiver")
	r.stop()

	p.sinks = files + kafkaReceiver("shop", b.k.ListenAddrs(), `startFrom = "earliest"`)
	r = p.startWithout()
	p.awaitValues("files", "v", "k0")
	r.stop()
}
