package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/status"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/replicate/peer"
)

// manyParked gives each lane two pages.
const manyParked = 6 * status.PageItems

// Parked returns the whole list. The error says what the list may lack.
func (v API) Parked() ([]api.Parked, error) {
	return wholeList(v.ListParked(context.Background(), api.Part{}))
}

// Gaps returns the whole list. The error says what the list may lack.
func (v API) Gaps() ([]api.Gap, error) {
	return wholeList(v.ListGaps(context.Background(), api.Part{}))
}

func wholeList[T any](list api.List[T], err error) ([]T, error) {
	if err != nil {
		return nil, err
	}
	all := []T{}
	for item, err := range list.Items {
		if err != nil {
			return nil, err
		}
		all = append(all, item.Item)
	}
	return all, list.Lacks
}

// refusingTrio has a sink "strict" that refuses every record, by a policy.
func refusingTrio(t *testing.T, policy string) *trio {
	t.Helper()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	for _, p := range c.places {
		p.sinks = fmt.Sprintf("[sinks.strict]\nrefused = %q\n[sinks.strict.file]\ndir = %q\nshared = true\n"+
			"[sinks.strict.mapping]\nvalue = 'string(int(value))'\n", policy, c.shared)
	}
	c.start()
	c.awaitReady()
	return c
}

// park has n records parked, and waits until every node knows.
func (c *trio) park(n int) {
	c.t.Helper()
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = &kgo.Record{Topic: "clicks", Partition: int32(i % trioPartitions), Value: fmt.Appendf(nil, "no number %d", i)}
	}
	if err := c.broker.cl.ProduceSync(c.t.Context(), records...).FirstErr(); err != nil {
		c.t.Fatal(err)
	}
	for _, node := range c.nodes {
		await.That(c.t, "the records to be parked", func() bool {
			var parked int64
			for _, l := range node.Status().Lanes {
				for _, s := range l.Sinks {
					parked += s.Parked
				}
			}
			return parked == int64(n)
		})
	}
}

// A reader gets every record once from the leaders of all lanes, whether it reads the whole list
// or pages.
func TestALongListOfACluster(t *testing.T) {
	t.Parallel()
	c := refusingTrio(t, "park")
	c.park(manyParked)
	client := apiclient.New(c.nodes[0].httpAddress(), "")
	var readers sync.WaitGroup
	for reader := range 2 {
		readers.Go(func() {
			page, n := apiclient.Page{}, 0
			if reader == 1 {
				page.Limit = 1700
			}
			var last api.Place
			for began := time.Now(); ; {
				from, count := last, n
				listed, err := client.EachParked(t.Context(), page, func(p api.Parked) error {
					at := api.Place{Lane: p.Lane, At: p.ID}
					if !(api.Part{After: last}).Wants(at) || !strings.Contains(p.Reason, "no number") {
						t.Errorf("behind %s: %+v", last, p)
					}
					last, n = at, n+1
					return nil
				})
				// A leader was slow, or changed.
				if err != nil && time.Since(began) < patience && !t.Failed() {
					last, n = from, count
					continue
				}
				if err != nil || listed.Next == "" {
					if err != nil || n != manyParked {
						t.Errorf("%d records, %v", n, err)
					}
					return
				}
				page.After, _ = api.ParsePlace(listed.Next, 0)
			}
		})
	}
	readers.Wait()
}

func (r *running) httpAddress() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.address
}

// A node works beside a node of the last release. It marks the record data in the old node's
// answers, and sends the old node no such data. It lists the old node's lanes, although that node
// does not support pages.
func TestBesideANodeOfTheLastRelease(t *testing.T) {
	t.Parallel()
	c := refusingTrio(t, "block")
	c.broker.produce("clicks", 0, "4111 x")
	n1 := c.nodes[0]
	const said = `record clicks/0@0 of batch 0-1 was refused: mapping value: int("4111 x"): not a whole number`
	c.nodes[1].hub().Handle("lane.oldStatus", func(_ context.Context, _ peer.Call, out io.Writer) error {
		return json.NewEncoder(out).Encode(map[string]any{"result": api.Lane{Sinks: []api.Sink{{LastError: said}}}})
	})
	await.That(t, "the old node's status", func() bool {
		told, err := forward.Op[*localLane, struct{}, api.Lane]{Name: "oldStatus"}.CallNode(t.Context(), n1.hub(), 0, "n2", struct{}{})
		return err == nil && record.Redact(told.Sinks[0].LastError) == strings.Replace(said, `"4111 x"`, record.Redacted, 1)
	})

	quoting := forward.New("quoting", func(*localLane, context.Context, struct{}) (api.Lane, error) {
		return api.Lane{Sinks: []api.Sink{{LastError: "int(" + record.Private("4111") + ")"}}}, nil
	})
	for _, n := range c.nodes {
		quoting.Serve(n.router())
	}
	// leader gives a node that leads lane 0, and one that does not.
	leader := func() (string, *running) {
		k := max(c.leaders()[0], 0)
		return fmt.Sprint("n", k+1), c.nodes[(k+1)%3]
	}
	await.That(t, "a redacted answer to an old node, and a marked one to a new node", func() bool {
		id, other := leader()
		old, _ := other.hub().Call(t.Context(), id, "lane.quoting", []byte(`{"lane":0,"args":{}}`))
		now, err := quoting.Call(t.Context(), other.router(), 0, struct{}{})
		return strings.Contains(string(old), `"int(‹…›)"`) && err == nil && now.Sinks[0].LastError == "int(‹4111›)"
	})

	for _, n := range c.nodes { // a call without a handler is unknown
		n.hub().Handle("lane.parkedPage", nil)
		n.hub().Handle("lane.gapsPage", nil)
	}
	await.That(t, "both lists to be whole", func() bool {
		_, other := leader()
		parked, err1 := other.Parked()
		gaps, err2 := other.Gaps()
		return err1 == nil && err2 == nil && len(parked)+len(gaps) == 0
	})
}

// With one item per page, the list continues from a recorded gap to the pending gaps.
func TestGapsComeInPages(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 3, "clicks")
	p := newPlace(t, b, "clicks")
	r := p.up()
	for k := range int32(3) {
		b.produce("clicks", k, "a")
		r.awaitNext("clicks", k, 1)
	}
	r.stop()
	for k := range int32(3) {
		b.produce("clicks", k, "b", "c", "d")
		b.expire("clicks", k, 3)
	}
	r = p.start()
	await.That(t, "three gaps", func() bool { return len(r.gaps()) == 3 })
	await.That(t, "the skip", func() bool { _, err := r.SkipGap(t.Context(), "clicks", 1, false); return err == nil })
	await.That(t, "one recorded gap", func() bool { g := r.gaps(); return len(g) == 3 && !g[0].Pending })
	client, page := apiclient.New(r.httpAddress(), ""), apiclient.Page{Limit: 1}
	var got []api.Gap
	for i := range 3 {
		listed, err := client.EachGap(t.Context(), page, func(g api.Gap) error { got = append(got, g); return nil })
		if err != nil || (listed.Next == "") != (i == 2) {
			t.Fatalf("page %d: %+v, %v", i, listed, err)
		}
		page.After, _ = api.ParsePlace(listed.Next, 0)
	}
	if diff := cmp.Diff(r.gaps(), got); diff != "" {
		t.Errorf("(-whole +pages):\n%s", diff)
	}
}
