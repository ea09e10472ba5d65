package cli

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"forebay/internal/api"
)

const (
	flatEvent      = `{"price":"B88=","__op":"c"}`
	misreadingSink = `[sinks.rows]
mapping = { fields = "json" }
sqlite = { path = "DIR/rows.db", table = "t" }
`
)

// awaitCheck waits for an exit code of status --check, and returns that status.
func (n *postNode) awaitCheck(want int) (status api.Status) {
	n.t.Helper()
	var out bytes.Buffer
	n.await("the result of status --check", func() bool {
		out.Reset()
		return (&program{out: &out, err: &out}).run(n.t.Context(), []string{"status", "--check", "--addr", n.admin, "-o", "json"}) == want
	})
	if err := json.Unmarshal(out.Bytes(), &status); err != nil {
		n.t.Fatal(err)
	}
	return status
}

func TestAnAcknowledgedWarningIsNoProblem(t *testing.T) {
	t.Parallel()
	g := newPostGateway(t, 1, postFiles+misreadingSink+strings.ReplaceAll(misreadingSink, "rows", "other"))
	n := g.nodes[0]
	n.start()
	n.awaitReady()
	n.post("one", flatEvent)
	n.awaitWarnings(true, "Sink rows: topic", "Sink other: topic")

	n.edit("[sinks.rows]\n", "[sinks.rows]\nacknowledge = ['undecodedEvents']\n")
	g.command("config", "reload", "--addr", n.admin)
	status := n.awaitCheck(exitWarnings)
	if len(status.Acknowledged) != 1 || status.Acknowledged[0].Subject != "rows" {
		t.Errorf("the acknowledged warnings are %+v", status.Acknowledged)
	}
	g.says(n.metrics(),
		`forebay_problems{acknowledged="true",code="undecodedEvents",severity="warning",subject="rows"} 1`,
		`forebay_problems{acknowledged="false",code="undecodedEvents",severity="warning",subject="other"} 1`)

	n.edit("[sinks.other]\n", "[sinks.other]\nacknowledge = ['undecodedEvents']\n")
	g.command("config", "reload", "--addr", n.admin)
	if f := n.awaitCheck(0).Acknowledged; len(f) != 2 || f[0].Kind != "sinkDestination" {
		t.Errorf("the acknowledged warnings are %+v", f)
	}
}

func TestOnlyWarningsAboutASinkCanBeAcknowledged(t *testing.T) {
	t.Parallel()
	g := newPostGateway(t, 1, postFiles+misreadingSink+"acknowledge = ['sinkPaused', 'sinkFailed', 'nodeAway', 'unstoredFields']\n")
	var out bytes.Buffer
	code := (&program{out: &out, err: &out}).run(t.Context(), []string{"validate", "-c", g.nodes[0].config()})
	g.says(out.String(), `"sinkFailed" cannot be acknowledged`, `"nodeAway" cannot be acknowledged`, `did you mean "unstoredField"?`)
	if code == 0 || strings.Contains(out.String(), `"sinkPaused"`) {
		t.Errorf("exit code %d:\n%s", code, &out)
	}
}

func TestAWarningFollowsARenameAndReturnsAfterADismissal(t *testing.T) {
	t.Parallel()
	g := newPostGateway(t, 1, postFiles+misreadingSink)
	n := g.nodes[0]
	n.start()
	n.awaitReady()
	n.post("one", flatEvent)
	g.command("drain", "--addr", n.admin)
	g.command("drain", "--undo", "--addr", n.admin)
	n.stop()
	n.edit("[sinks.rows]", "[sinks.renamed]")
	n.start()
	n.awaitWarnings(true, "Sink renamed: topic")

	g.says(g.command("sinks", "dismiss", "renamed", "--code", "unstoredField", "--addr", n.admin), "no such saved warnings")
	g.says(g.command("sinks", "dismiss", "renamed", "--addr", n.admin), "undecodedEvents")
	n.kill()
	n.start()
	n.awaitCheck(0)

	for _, key := range []string{"two", "three"} { // the second time, the mapping has already reported the topic
		n.post(key, flatEvent)
		n.awaitWarnings(true, "Sink renamed: topic")
		g.command("drain", "--addr", n.admin)
		g.command("drain", "--undo", "--addr", n.admin)
		g.command("sinks", "dismiss", "renamed", "--code", "undecodedEvents", "--addr", n.admin)
		n.awaitCheck(0)
	}
}
