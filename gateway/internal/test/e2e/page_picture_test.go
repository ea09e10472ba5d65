package e2e_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"forebay/internal/test/await"
)

// TestPictureOfThePage makes the picture of the manual. Three nodes run until the charts are full.
func TestPictureOfThePage(t *testing.T) {
	path := os.Getenv("FOREBAY_PICTURE")
	if path == "" {
		t.Skip("takes six minutes: set FOREBAY_E2E=1, and FOREBAY_PICTURE to the full path of docs/web-ui.png")
	}
	b, out := newBroker(t, sharedKafka(t)), t.TempDir()
	clicks, orders, refunds := b.topic("clicks", 12), b.topic("orders", 6), b.topic("refunds", 3)
	c := newCluster(t, 1, clusterOptions{settings: func(s *settings) {
		s.topics, s.batch = []string{clicks, orders, refunds}, `interval = "2s"`
		s.sinks = sharedSink("archive", filepath.Join(out, "archive"))
		for name, topic := range map[string]string{"clicks": clicks, "orders": orders, "refunds": refunds} {
			s.sinks += fmt.Sprintf("[sinks.%s]\ntopics = [%q]\nfile = { dir = %q, shared = true }\n", name, topic, filepath.Join(out, name))
		}
	}})
	c.up()
	client, random, began := c.p.client(), rand.New(rand.NewPCG(1, 1)), time.Now()
	every(t, 100*time.Millisecond, func(ctx context.Context) {
		ran := time.Since(began).Seconds()
		wave := 1 + math.Sin(ran/35)/4 + math.Sin(ran/9)/12
		rates := map[string]float64{clicks: 150 * wave, orders: 20 * wave}
		if ran < 100 {
			rates[refunds] = 1
		}
		for topic, n := range rates {
			for range int(n) {
				r := click(random)
				r.Topic = topic
				client.Produce(ctx, r, nil)
			}
		}
	})
	await.Within(t, "the charts to fill", 10*time.Minute, func() bool { return time.Since(began) > 330*time.Second })
	page := newBrowser(t)
	page.call("Emulation.setDeviceMetricsOverride", object{"width": 1366, "height": 772, "deviceScaleFactor": 1, "mobile": false}, nil)
	page.open("http://" + c.nodes[0].http + "/")
	page.shows("#problems", "No problems")
	page.until("[...document.querySelectorAll('.chart .line')].filter((line) => line.getAttribute('d').startsWith('M0 ')).length === 4")
	var shot struct{ Data []byte }
	page.call("Page.captureScreenshot", nil, &shot)
	if err := os.WriteFile(path, shot.Data, 0o600); err != nil {
		t.Fatal(err)
	}
}
