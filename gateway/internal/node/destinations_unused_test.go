package node

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"forebay/internal/test/await"
)

// obstruct puts a file where a sink wants its directory.
func obstruct(t *testing.T, dir string) {
	t.Helper()
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestAnUnusedSinkTakesAnotherDestination(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	obstruct(t, p.path("files"))
	obstruct(t, p.path("second"))
	r := p.up()
	b.produce("clicks", 0, numbers(0, 5)...)
	r.awaitNext("clicks", 0, 5)
	r.stop()

	p.sinks = strings.Replace(p.sinks, p.path("files"), p.path("second"), 1)
	p.save()
	r = p.up()
	p.save(p.path("second"), p.path("third"))
	r.reload()
	r.awaitDelivered("files", 5)

	p.save(p.path("second"), p.path("fourth"))
	r.refusesReload("the destination changed from file:" + p.path("third"))
	r.stop()
	p.wantValues("third", numbers(0, 5))
}

func TestWhatOlderVersionsStoredIsNotUnused(t *testing.T) {
	t.Parallel()
	for version, held := range map[string]string{"0.2": "", "0.3": "{}"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t, nil, "clicks")
			obstruct(t, p.path("files"))
			r := p.start()
			r.awaitLead()
			_, term := lanePorts{r.localLanes()[0]}.View()
			if err := term.Set(t.Context(), "held/files", held); err != nil {
				t.Fatal(err)
			}
			r.stop()
			p.sinks = strings.Replace(p.sinks, p.path("files"), p.path("second"), 1)
			_ = p.mustFail("the destination changed from")
		})
	}
}

func TestAnUnusedSinkIsCorrectedNodeByNode(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	wrong := c.shared + "-wrong"
	obstruct(t, wrong)
	for _, p := range c.places {
		p.sinks = strings.Replace(p.sinks, c.shared, wrong, 1)
	}
	c.start()
	c.awaitReady()
	c.produce(0, 20)
	for i, p := range c.places {
		c.nodes[i].stop()
		p.sinks = strings.Replace(p.sinks, wrong, c.shared, 1)
		c.start(i)
		if i > 0 {
			continue
		}
		await.That(t, "one lane to wait for the others", func() bool {
			_, _ = c.nodes[1].inCluster().TransferLead(t.Context(), 0, "n1")
			return len(c.nodes[0].logs.lines("waiting for all lanes")) > 0
		}, c.nodes[0].logs.String)
		if _, err := os.Stat(c.shared); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the new destination was touched: %v", err)
		}
	}
	c.awaitDelivered(20)
	for _, n := range c.nodes {
		n.stop()
	}
	c.wantOnce(20)
}
