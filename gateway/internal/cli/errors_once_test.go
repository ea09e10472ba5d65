package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// claimedByEight has a gateway claim the destinations of eight sinks, and stops it.
func claimedByEight(d *harness, cluster string) {
	d.t.Helper()
	sinks := cluster
	for i := range 4 {
		sinks += fmt.Sprintf("[sinks.files%d.file]\ndir = %q\n", i, d.path(fmt.Sprint("files", i)))
		sinks += fmt.Sprintf("[sinks.rows%d.sqlite]\npath = %q\ntable = \"rows\"\n", i, d.path(fmt.Sprint(i, ".db")))
	}
	d.produce(0, "a")
	d.produce(1, "b")
	stop := d.run(sinks)
	d.await("both records in every sink", func() bool {
		status, _ := d.client.Status(d.t.Context())
		written := int64(0)
		for _, lane := range status.Lanes {
			for _, s := range lane.Sinks {
				if s.Behind > 0 {
					return false
				}
				if s.Counts != nil && s.LastSuccess != nil {
					written += s.Counts.Written
				}
			}
		}
		return written == 2*8
	})
	stop()
}

func loseDisk(d *harness) {
	d.t.Helper()
	if err := os.RemoveAll(d.path("data")); err != nil {
		d.t.Fatal(err)
	}
}

// explainsLostDisk wants the cause right after the start, and one command.
func explainsLostDisk(d *harness, text, start string) {
	d.t.Helper()
	if !strings.Contains(text, start+"the data directory "+d.path("data")+" is new") || !strings.Contains(text, "files3 and 4 more") {
		d.t.Errorf("the cause does not come first: %s", text)
	}
	if commands := commandsIn(text); len(commands) != 1 || len(strings.ReplaceAll(text, d.dir, "")) > 700 {
		d.t.Fatalf("%d characters, with %d commands", len(text), len(commands))
	}
}

func TestALostDiskIsExplainedOnce(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	claimedByEight(d, "")
	loseDisk(d)
	said := d.fails()
	explainsLostDisk(d, said, `error="`)
	wants(t, exitOK, only(t, said, "forebay operator adopt"))
}

// A node of a cluster stays up, and each lane finds the same.
func TestALostDiskOfThreeLanesIsExplainedOnce(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	claimedByEight(d, fmt.Sprintf("[cluster]\nlanes = 3\npeers.n1 = %q\n", freeAddress(t)))
	loseDisk(d)
	gateway := d.logged()
	var status string
	d.await("all lanes to refuse", func() bool {
		status, _, _ = d.command("status")
		return strings.Contains(status, "Lanes 0, 1, 2: ")
	})
	problems, _, _ := strings.Cut(status, "\ngateway ")
	explainsLostDisk(d, problems, "ERROR    Lanes 0, 1, 2: ")
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
	log, err := os.ReadFile(d.path("forebay.log"))
	if n := strings.Count(string(log), "operator adopt"); err != nil || n != 1 {
		t.Errorf("the log has the advice %d times (%v):\n%s", n, err, log)
	}
}

func TestAnotherGatewaysDestinationsAreExplainedOnce(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	claimedByEight(d, "")
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		return []byte(strings.Replace(string(text), d.path("data")+`"`, d.path("other")+"\"\ngateway = \"other\"", 1))
	})
	said := d.fails()
	if strings.Count(said, "deliver to another") != 1 || !strings.Contains(said, "The same problem affects sinks files1, files2, files3, rows0 and 3 more") {
		t.Error(said)
	}
}
