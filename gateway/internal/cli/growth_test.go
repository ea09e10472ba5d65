package cli

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"forebay/internal/api/apiclient"
)

// growth follows ops/RUNBOOK.md on loopback. It stands in for systemd and for the editor.
type growth struct {
	*postGateway
	addresses []string // of n1 to n5, for the other nodes
}

var clusterKeys = regexp.MustCompile(`(?s)\[cluster.*\[wal\]`)

// list gives the files of some nodes the first count nodes as peers.
func (g growth) list(count int, nodes ...*postNode) {
	table := "[cluster]\nlanes = 6\n"
	for i, address := range g.addresses[:count] {
		table += fmt.Sprintf("peers.n%d = %q\n", i+1, address)
	}
	for _, n := range nodes {
		change(g.t, n.config(), func(text []byte) []byte { return clusterKeys.ReplaceAll(text, []byte(table+"[wal]")) })
	}
}

// follow types the commands of a chapter, each on the nodes that the comment before it names.
func (g growth) follow(chapter string) {
	g.t.Helper()
	runbook, err := os.ReadFile("../../../ops/RUNBOOK.md")
	block := regexp.MustCompile("(?s)### " + chapter + "\n.*?```sh\n(.*?)```").FindSubmatch(runbook)
	if block == nil {
		g.t.Fatalf("the runbook has no commands in %q: %v", chapter, err)
	}
	var on []string
	for line := range strings.Lines(string(block[1])) {
		line = strings.TrimSpace(line)
		if names, ok := strings.CutPrefix(line, "# on "); ok {
			on = strings.Split(names, ", ")
			continue
		}
		for _, n := range g.nodes {
			if slices.Contains(on, n.name) {
				g.types(n, line)
			}
		}
	}
}

func (g growth) types(n *postNode, line string) {
	g.t.Helper()
	words := strings.Fields(line)[1:]
	switch words[0] {
	case "restart":
		n.stop()
		n.start()
	case "start":
		n.start()
	case "validate":
		g.command("validate", "-c", n.config())
	default:
		if words[1] == "add" {
			words[3] = g.addresses[slices.IndexFunc(g.nodes, func(n *postNode) bool { return n.name == words[2] })]
		}
		g.t.Logf("%s$ %s\n%s", n.name, line, g.command(append(words, "--addr", n.admin)...))
	}
}

func TestTheRunbookGrowsOneNodeToThreeAndToFive(t *testing.T) {
	needsE2E(t, "it waits for five nodes to join and to share the lanes")
	g := growth{newPostGateway(t, 5, postFiles), freeAddresses(t, 5)}
	n1, n2 := g.nodes[0], g.nodes[1]
	posts := 0
	post := func(n *postNode) {
		for range 12 {
			posts++
			n.post(fmt.Sprint(posts), fmt.Sprint(posts))
		}
	}
	g.list(1, n1)
	n1.start()
	post(n1)
	g.list(2, n1)
	g.types(n1, "forebay config reload")

	g.list(3, g.nodes[:3]...)
	g.follow("From one node to three")
	post(g.nodes[2])

	// On the way, the files list five, four and three nodes.
	g.list(5, n1)
	g.list(4, n2)
	g.types(n2, "systemctl restart forebay")
	g.types(n2, "forebay operator peers --wait")
	g.types(n1, "forebay config reload")

	g.list(5, g.nodes...)
	g.follow("From three nodes to five")
	for _, n := range g.nodes {
		n.edit(`"500ms"`, `"1s"`)
	}
	g.types(g.nodes[4], "forebay config reload")
	g.await("each node leads a lane, and all is well", func() bool {
		status, err := apiclient.New(n1.admin, "").Status(t.Context())
		leaders := map[string]bool{}
		for _, l := range status.Lanes {
			leaders[l.Leader] = true
		}
		return err == nil && len(leaders) == 5 && len(status.Problems) == 0
	})
	post(g.nodes[4])
	g.command("drain", "--addr", n1.admin)
	records, values := g.delivered(0), map[string]bool{}
	for _, r := range records {
		values[r.Value] = true
	}
	if len(records) != posts || len(values) != posts {
		t.Errorf("%d posts gave %d records with %d values", posts, len(records), len(values))
	}
}

func TestTwoEmptyNodesFormNoCluster(t *testing.T) {
	t.Parallel()
	g := newPostGateway(t, 2, postFiles)
	const rule = "a new cluster must have 1, 3 or 5"
	for _, n := range g.nodes {
		if said := g.command("validate", "-c", n.config()); !strings.Contains(said, rule) {
			t.Errorf("validate says %s", said)
		}
		n.start()
	}
	g.await("a node refuses", func() bool { return strings.Contains(g.nodes[0].log()+g.nodes[1].log(), rule) })
}
