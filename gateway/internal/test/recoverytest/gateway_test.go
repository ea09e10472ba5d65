package recoverytest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/subprocess"
)

// gateway runs the nodes of one seed. Commands go to the first.
type gateway struct {
	t         *testing.T
	program   string
	lanes     int
	nodes     []*node
	retention time.Duration
	// takesPosts adds an HTTP receiver.
	takesPosts bool
}

type node struct {
	id, dir, http, peer, web string
	process                  *subprocess.Process
}

func (n *node) path(name string) string { return filepath.Join(n.dir, name) }

func newGateway(t *testing.T, on servers, lanes int) *gateway {
	g := &gateway{t: t, program: on.program, lanes: lanes, retention: time.Hour}
	for i := range on.nodes {
		ports := realkafka.FreePorts(t, 3)
		n := &node{id: fmt.Sprint("n", i), dir: t.TempDir(), http: fmt.Sprint("127.0.0.1:", ports[0]), peer: fmt.Sprint("127.0.0.1:", ports[1])}
		n.web = fmt.Sprint("127.0.0.1:", ports[2])
		g.nodes = append(g.nodes, n)
		t.Cleanup(func() {
			if log, _ := os.ReadFile(n.path("log")); t.Failed() {
				t.Logf("log of the node %s:\n%s", n.id, log[max(0, len(log)-4000):])
			}
		})
	}
	return g
}

// configure writes each node's file. shared has the receiver and the sinks.
func (g *gateway) configure(name, shared string) {
	var peers []string
	for _, n := range g.nodes {
		peers = append(peers, fmt.Sprintf("%s = %q", n.id, n.peer))
	}
	for _, n := range g.nodes {
		text := fmt.Sprintf("node = { id = %q, dataDir = %q, http = %q }\nwal.minFree = '0B'\nbatch.interval = '100ms'\n", n.id, n.path("data"), n.http)
		text += fmt.Sprintf("wal.retention = %q\naudit = { enabled = true, recheck = '1s' }\n", g.retention)
		if g.takesPosts {
			text += fmt.Sprintf("receivers.web.http = { listen = %q, topics = ['users'] }\n", n.web)
		}
		if len(g.nodes) > 1 {
			text += "cluster.electionTimeout = '2s'\n"
		}
		if g.lanes > 1 {
			text += fmt.Sprintf("cluster.lanes = %d\ncluster.peers = { %s }\n", g.lanes, strings.Join(peers, ", "))
		}
		must(g.t, os.WriteFile(n.path(name), []byte(text+shared), 0o600))
	}
}

// start starts the nodes that do not run.
func (g *gateway) start() {
	for _, n := range g.nodes {
		if n.process != nil && !n.process.Exited() {
			continue
		}
		log, err := os.OpenFile(n.path("log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
		must(g.t, err)
		cmd := exec.Command(g.program, "run", "-c", n.path("forebay.toml"))
		cmd.Stderr = log
		n.process = subprocess.ForTest(g.t, cmd)
		must(g.t, log.Close())
	}
}

func (g *gateway) loseDisks() {
	for _, n := range g.nodes {
		n.process.Kill()
	}
	for _, n := range g.nodes {
		must(g.t, os.RemoveAll(n.path("data")))
	}
}

func (g *gateway) command(line string) *exec.Cmd {
	cmd := exec.CommandContext(g.t.Context(), g.program, strings.Fields(line)[1:]...)
	cmd.Dir = g.nodes[0].dir
	cmd.Env = append(os.Environ(), "FOREBAY_ADDR="+g.nodes[0].http)
	return cmd
}

// said is what a command has printed.
type said struct {
	out, errs string
	code      int
}

func (g *gateway) run(line string) said {
	var out, errs bytes.Buffer
	cmd := g.command(line)
	cmd.Stdout, cmd.Stderr = &out, &errs
	_ = subprocess.ForTest(g.t, cmd).Wait() // the exit code tells
	return said{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// types is run, with a line in the test's log.
func (g *gateway) types(line string) said {
	g.t.Helper()
	s := g.run(line)
	g.t.Logf("$ %s\n%s%s", line, s.errs, strings.Join(strings.Fields(s.out), " "))
	return s
}

// insists repeats a command that an election may defeat.
func (g *gateway) insists(line string) (s said) {
	g.t.Helper()
	await.That(g.t, line, func() bool {
		s = g.run(line)
		return s.code == 0
	}, func() string { return s.out + s.errs })
	g.t.Log("$", line)
	return s
}

func (g *gateway) client() *apiclient.Client { return apiclient.New(g.nodes[0].http, "") }

func (g *gateway) hasNoBatch() bool {
	for lane := range uint32(g.lanes) {
		page, err := g.client().Batches(g.t.Context(), lane, 0, 1)
		if err != nil || len(page.Batches) > 0 {
			return false
		}
	}
	return true
}

// inEachLane returns the status of one sink.
func (g *gateway) inEachLane(name string) (all []api.Sink) {
	status, err := g.client().Status(g.t.Context())
	must(g.t, err)
	for _, lane := range status.Lanes {
		all = append(all, lane.Sinks...)
	}
	return slices.DeleteFunc(all, func(s api.Sink) bool { return s.Name != name })
}

// settle waits until each sink has all batches or has stopped, and returns the stopped ones.
func (g *gateway) settle(except ...string) (stopped map[string]bool) {
	g.t.Helper()
	for _, n := range g.nodes {
		await.Success(g.t, "the sinks to come to rest", func() error {
			status, err := apiclient.New(n.http, "").Status(g.t.Context())
			if err == nil {
				stopped, err = atRest(status, except)
			}
			if err == nil {
				err = g.acceptsCommands(n.http)
			}
			return err
		})
	}
	return stopped
}

// acceptsCommands fails while a node that was elected is still starting its term. The status
// already shows idle sinks by then.
func (g *gateway) acceptsCommands(address string) error {
	reasons, err := apiclient.New(address, "").Ready(g.t.Context())
	for _, reason := range reasons {
		if strings.HasSuffix(reason, api.ReasonNoLeader) || strings.HasSuffix(reason, api.ReasonOpeningSinks) {
			return errors.New(reason)
		}
	}
	return err
}

func atRest(status api.Status, except []string) (map[string]bool, error) {
	stopped := map[string]bool{}
	if len(status.Lanes) == 0 {
		return nil, errors.New("no lane is open")
	}
	for _, lane := range status.Lanes {
		mayMove := lane.Preferred != "" && lane.Preferred != lane.Leader
		if lane.Leader == "" || mayMove || len(lane.Sinks) == 0 {
			return nil, fmt.Errorf("a lane is busy: %+v", lane)
		}
		for _, s := range lane.Sinks {
			if slices.Contains(except, s.Name) {
				continue
			}
			asksForConsent := s.State == "failed" && strings.Contains(s.LastError, "the backfill is blocked")
			if s.State == "blocked" || s.State == "paused" || asksForConsent {
				stopped[s.Name] = true
			} else if s.Behind > 0 || s.State != "idle" || s.Backfill != nil {
				return nil, fmt.Errorf("a sink is busy: %+v", s)
			}
		}
	}
	return stopped, nil
}
