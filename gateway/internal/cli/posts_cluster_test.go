package cli

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"forebay/internal/api/apiclient"
	"forebay/internal/base/retry"
)

// noiseText returns n characters that do not compress.
func noiseText(n int, seed uint64) string {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)}).Read(b)
	return base64.StdEncoding.EncodeToString(b)[:n]
}

// posters are clients that hang up and repeat at random.
type posters struct {
	*postGateway
	enough                   atomic.Bool
	stored, repeats, hangUps atomic.Int64
	// answers holds the postAnswer of each record, by its value, with the record's own offset.
	answers sync.Map
}

// client posts until c.enough is set. It repeats each POST until it gets 200.
func (c *posters) client(ctx context.Context, id int) {
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	for n := 0; ctx.Err() == nil && !c.enough.Load(); n++ {
		key := fmt.Sprintf("%d-%d", id, n)
		values := make([]string, 1+rand.IntN(4))
		for i := range values {
			values[i] = fmt.Sprintf("%s-%d", key, i)
		}
		if id < 3 && n%4 == 0 { // several entries of the log
			values[0] += noiseText(2<<20, 0)
		}
		var twin sync.WaitGroup
		var second postAnswer
		if rand.IntN(4) == 0 { // a repeat that races its original
			twin.Go(func() { second = c.attempt(ctx, client, key, values) })
		}
		a := c.attempt(ctx, client, key, values)
		for a.Code != http.StatusOK && retry.Sleep(ctx, rand.N(time.Second)) == nil {
			a = c.attempt(ctx, client, key, values)
		}
		twin.Wait()
		if a.Code == http.StatusOK && second.Code == http.StatusOK && (a.Partition != second.Partition || a.Offset != second.Offset) {
			c.t.Errorf("%s was answered with %+v and with %+v", key, a, second)
		}
		for _, v := range values {
			c.answers.Store(v, a)
			a.Offset++
		}
		c.stored.Add(int64(len(values)))
		_ = retry.Sleep(ctx, rand.N(time.Second))
	}
}

// attempt posts to any node. It may hang up within the body, or before the answer.
func (c *posters) attempt(ctx context.Context, client *http.Client, key string, values []string) postAnswer {
	text := strings.Join(values, "\n")
	var body io.Reader = strings.NewReader(text)
	switch rand.IntN(10) {
	case 0:
		body = io.MultiReader(strings.NewReader(text[:rand.IntN(len(text))]), iotest.ErrReader(io.ErrClosedPipe))
	case 1, 2:
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, rand.N(20*time.Millisecond))
		defer cancel()
	}
	a := postTo(ctx, client, "http://"+c.nodes[rand.IntN(len(c.nodes))].listen, body, "Idempotency-Key", key)
	switch {
	case a.Repeated:
		c.repeats.Add(1)
	case a.Code == 0:
		c.hangUps.Add(1)
	// 400 is for a body that was cut off.
	case !slices.Contains([]int{200, 400, 408, 429, 503}, a.Code):
		c.t.Errorf("%s: %+v", key, a)
	}
	return a
}

func (c *posters) awaitRecords(more int64) {
	c.t.Helper()
	goal := c.stored.Load() + more
	c.await("more records are stored", func() bool { return c.stored.Load() >= goal })
}

// leader waits for a node that leads the lane.
func (g *postGateway) leader(lane int) (leader *postNode) {
	g.t.Helper()
	g.await("a lane has a leader", func() bool {
		s, err := apiclient.New(g.nodes[0].admin, "").Status(g.t.Context())
		for _, n := range g.nodes {
			if err == nil && len(s.Lanes) > lane && s.Lanes[lane].Leader == n.name {
				leader = n
			}
		}
		return leader != nil
	})
	return leader
}

// TestPostsOfAThousandClientsThroughKills kills the leaders of a cluster under load. Each POST
// that got 200 must arrive once, whole, and at the offsets of its answer. Nothing else may arrive.
func TestPostsOfAThousandClientsThroughKills(t *testing.T) {
	needsE2E(t, "it runs three nodes and 1,000 clients")
	kills := 2
	if os.Getenv("FOREBAY_SOAK") != "" {
		kills = 24
	}
	c := &posters{postGateway: newPostGateway(t, 3, "keyWindow = \"1h\"\n"+postFiles)}
	for _, n := range c.nodes {
		n.start()
	}
	for _, n := range c.nodes {
		n.awaitReady()
	}
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for id := range 1000 {
		clients.Go(func() { c.client(ctx, id) })
	}
	for i := range kills {
		c.awaitRecords(3000)
		n := c.leader(i % 3)
		n.kill()
		c.awaitRecords(3000)
		n.start()
		n.awaitReady()
	}
	c.nodes[1].stop() // and a hand-over
	c.enough.Store(true)
	defer time.AfterFunc(postPatience, cancel).Stop()
	clients.Wait()
	if ctx.Err() != nil {
		t.Fatal("not every POST got its 200")
	}
	// Records of later POSTs show that all earlier ones of the lane are delivered.
	for lanes, i := map[int32]bool{}, 0; len(lanes) < 3; i++ {
		key := fmt.Sprint("last-", i)
		a := c.nodes[0].post(key, key)
		lanes[a.Partition] = true
		c.answers.Store(key, a)
		c.stored.Add(1)
	}
	for _, r := range c.delivered(int(c.stored.Load())) {
		if a, ok := c.answers.LoadAndDelete(r.Value); !ok {
			t.Fatalf("%.40q is there twice, or was never answered with 200", r.Value)
		} else if a := a.(postAnswer); a.Partition != r.Partition || a.Offset != r.Offset {
			t.Fatalf("%.40q is at %d/%d, and its answer said %d/%d", r.Value, r.Partition, r.Offset, a.Partition, a.Offset)
		}
	}
	t.Logf("%d records through %d kills; %d attempts without an answer, %d repeats recognised", c.stored.Load(), kills, c.hangUps.Load(), c.repeats.Load())
	if c.repeats.Load() == 0 {
		t.Error("no POST was repeated")
	}
	c.recoverAlone()
}

// recoverAlone goes on from the disk of one node. It must know the old keys, and must not use the
// offsets that the lost nodes may have used.
func (g *postGateway) recoverAlone() {
	for _, n := range g.nodes {
		n.kill()
	}
	n := g.nodes[0]
	g.says(g.command("operator", "recover", "-c", n.config(), "--yes-recover", "forebay"), "over HTTP are LOST")
	n.start()
	if old, fresh := n.post("0-0", "other records"), n.post("fresh", "fresh"); old.Code != http.StatusUnprocessableEntity || fresh.Offset < 1e12 {
		g.t.Errorf("after the recovery, an old key gets %+v and a new one %+v", old, fresh)
	}
}

// TestPostFigures measures one node with a file sink. A POST has a key and 100 records of 1 KiB.
// It measures the highest rate, and then the latency at half of that rate.
func TestPostFigures(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("set FOREBAY_BENCH=1: it is a measurement")
	}
	scale, err := strconv.ParseFloat(os.Getenv("FOREBAY_BENCH_SCALE"), 64)
	if err != nil {
		scale = 1
	}
	const clients, records = 32, 100
	phase := time.Duration(scale * float64(10*time.Second))
	var bodies []string
	for seed := range uint64(64) {
		var body strings.Builder
		for i := range uint64(records) { // about a third of a record does not compress
			line := fmt.Sprintf(`{"id":%q,"page":"/products/%d","text":"%s`, noiseText(340, seed*records+i), i, strings.Repeat("a visitor looks at a page ", 30))
			body.WriteString(line[:1022] + "\"}\n")
		}
		bodies = append(bodies, body.String())
	}
	n := newPostGateway(t, 1, postFiles).nodes[0]
	n.edit(oftenSnapshots, "")
	n.start()
	n.awaitReady()
	var sent atomic.Int64
	// With a gap, the POSTs follow a schedule. Their latency counts from the time they were due.
	run := func(gap time.Duration) (rate float64, latencies []time.Duration) {
		var mu sync.Mutex
		var all sync.WaitGroup
		began, before := time.Now(), sent.Load()
		for range clients {
			all.Go(func() {
				client := &http.Client{Transport: &http.Transport{}}
				defer client.CloseIdleConnections()
				for time.Since(began) < phase {
					i, due := sent.Add(1), time.Now()
					if gap > 0 {
						due = began.Add(time.Duration(i-before) * gap)
						time.Sleep(time.Until(due))
					}
					if a := postTo(t.Context(), client, "http://"+n.listen, strings.NewReader(bodies[i%64]), "Idempotency-Key", fmt.Sprint(i)); a.Records != records {
						t.Errorf("%+v", a)
						return
					}
					mu.Lock()
					latencies = append(latencies, time.Since(due))
					mu.Unlock()
				}
			})
		}
		all.Wait()
		slices.Sort(latencies)
		return float64(len(latencies)) / time.Since(began).Seconds(), latencies
	}
	var gap time.Duration
	for _, load := range []string{"full", "half"} {
		rate, l := run(gap)
		if t.Failed() {
			return
		}
		t.Logf("%s load: %.0f records/s; a POST takes %s at p50, %s at p99", load, rate*records, l[len(l)/2].Round(time.Microsecond), l[len(l)*99/100].Round(time.Microsecond))
		gap = time.Duration(2 / rate * float64(time.Second))
		n.await("the sink has caught up", func() bool {
			s, err := apiclient.New(n.admin, "").Status(t.Context())
			return err == nil && s.Lanes[0].Batches.Active == 0
		})
	}
	process := n.process
	n.stop()
	used := process.State().UserTime() + process.State().SystemTime()
	t.Logf("the node used %s of processor time for each record, with its sink", used/time.Duration(sent.Load()*records))
}
