package e2e_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"forebay/internal/test/realkafka"
)

// site holds the machines of ops/RUNBOOK.md: n1 to n4, at 10.0.0.1 to 10.0.0.4. Each has its own
// loopback, /etc and /var/lib. They share /mnt. The runbook's commands and ops/cluster.toml are
// used verbatim. The test only stands in for systemd.
type site struct {
	*oracle
	p        *producer
	machines map[string]*gateway
	homes    map[string]string // their directories, on the real machine
	mnt      string
	runbook  string
	sample   string // ops/cluster.toml
}

func newSite(t *testing.T, seed uint64) *site {
	t.Helper()
	s := &site{
		machines: map[string]*gateway{}, homes: map[string]string{}, mnt: t.TempDir(),
		runbook: documented(t, "ops/RUNBOOK.md"), sample: documented(t, "ops/cluster.toml"),
	}
	unit := regexp.MustCompile(`(?m)^ExecStart=/usr/bin/(forebay .*)$`).FindStringSubmatch(documented(t, "ops/forebay.service"))
	if unit == nil {
		t.Fatal("the unit does not say how to start the program")
	}
	s.sample = strings.Replace(s.sample, `"utf8"`, `"base64"`, 1) // the load is binary
	// The test starts its own Kafka, because the sample fixes the topic's name.
	b := newBroker(t, realkafka.Start(t, realkafka.Options{}))
	const topic = "user-behavior-topic"
	b.create(topic, 6)
	network := newNetwork(t, 4)
	for i, host := range network.hosts {
		id, home := nodeID(i), t.TempDir()
		m := newNode(t, settings{
			group: "forebay-clicks", dataDir: filepath.Join(home, "lib", "forebay"),
			files: filepath.Join(s.mnt, "forebay-out", "files"),
		})
		m.host = host
		m.prepare = func(cmd *exec.Cmd) { s.at(id, "exec "+unit[1], cmd) }
		network.inward(i, m.http, "127.0.0.1:8420")
		broker := b.cluster.Brokers()[0]
		network.outward(i, broker, broker)
		network.outward(i, "127.0.0.1:9092", broker) // what the sample calls kafka1 to kafka3
		s.machines[id], s.homes[id] = m, home
		write(t, filepath.Join(home, "etc", "hosts"), "127.0.0.1 localhost kafka1 kafka2 kafka3\n")
		write(t, filepath.Join(home, "etc", "forebay", "node"), id+"\n")
		write(t, filepath.Join(home, "etc", "forebay", "forebay.toml"), s.sample)
		write(t, filepath.Join(home, "lib", "about"), "the machine's\n")
	}
	s.oracle, s.p = newOracle(s.machines["n1"], b, topic), b.producer(topic, seed)
	s.certificates()
	return s
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// certificates runs the runbook's command outside the cluster, and gives each node its files.
func (s *site) certificates() {
	s.t.Helper()
	typed := regexp.MustCompile(`forebay operator certificates (\S+)((?: n\d)+)`).FindStringSubmatch(s.blocks("Certificates")[0])
	if typed == nil {
		s.t.Fatal("the runbook does not say how to make certificates")
	}
	dir := s.t.TempDir()
	for _, ids := range []string{typed[2], " n4"} { // the second round adds a new node
		cmd := exec.CommandContext(s.t.Context(), program(s.t),
			append([]string{"operator", "certificates", typed[1]}, strings.Fields(ids)...)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			s.t.Fatalf("%v\n%s", err, out)
		}
	}
	for id, home := range s.homes {
		for _, name := range []string{"ca.crt", id + ".crt", id + ".key"} {
			write(s.t, filepath.Join(home, "etc", "forebay", name), read(s.t, filepath.Join(dir, typed[1], name)))
		}
	}
}

// blocks returns the command blocks of a chapter.
func (s *site) blocks(chapter string) (out []string) {
	s.t.Helper()
	_, text, found := strings.Cut(s.runbook, "\n### "+chapter+"\n")
	text, _, _ = strings.Cut(text, "\n##")
	for _, match := range regexp.MustCompile("(?s)\n```sh\n(.*?)```").FindAllStringSubmatch(text, -1) {
		out = append(out, match[1])
	}
	if !found || len(out) == 0 {
		s.t.Fatalf("the runbook has no commands in a chapter %q", chapter)
	}
	return out
}

// at makes cmd run a command line on a machine.
func (s *site) at(id, line string, cmd *exec.Cmd) {
	const machine = `mount --bind "$0/etc" /etc; mount --bind "$0/lib" /var/lib; mount --bind "$1" /mnt; cd /etc/forebay; `
	shell := exec.Command("unshare", "--mount", "--propagation", "private", "sh", "-ec", machine+line,
		s.homes[id], s.mnt)
	cmd.Path, cmd.Args = shell.Path, shell.Args
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(program(s.t))+":"+os.Getenv("PATH"))
}

// types runs a block of commands. Each line runs on the machines that the last comment names ("#
// on n1, n2: why").
func (s *site) types(block string) {
	s.t.Helper()
	on := []string{"n1"}
	for line := range strings.Lines(block) {
		line = strings.TrimSpace(line)
		if names, ok := strings.CutPrefix(line, "# on "); ok {
			names, _, _ = strings.Cut(names, ":")
			on = strings.Split(names, ", ")
			continue
		}
		for _, id := range on {
			at := time.Now()
			said := s.command(id, line)
			s.t.Logf("%s$ %s (%s)\n%s", id, line, time.Since(at).Round(time.Millisecond), said)
		}
	}
}

// command runs one line on a machine; it must succeed.
func (s *site) command(id, line string) (said string) {
	s.t.Helper()
	m := s.machines[id]
	switch line {
	case "systemctl stop forebay":
		m.ends(s.t)
		return ""
	case "systemctl restart forebay":
		m.ends(s.t)
		m.start()
		return ""
	case "systemctl start forebay":
		m.start()
		return ""
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh")
	s.at(id, line, cmd)
	cmd.Stdin = strings.NewReader("clicks\n") // the gateway's name, for prompts
	var out []byte
	err := m.host.inside(func() (err error) { out, err = cmd.CombinedOutput(); return err })
	if err != nil {
		s.t.Fatalf("%s$ %s: %v\n%s", id, line, err, out)
	}
	return string(out)
}

// ends does what `systemctl stop` does. It does nothing if the gateway does not run.
func (g *gateway) ends(t *testing.T) {
	t.Helper()
	if g.run != nil {
		g.signal(syscall.SIGTERM)
		if code := g.exit(45 * time.Second); code != 0 {
			t.Errorf("exit code %d after SIGTERM, want 0", code)
		}
	}
}

// loaded writes records while do runs.
func (s *site) loaded(do func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	wait := s.p.stream(ctx, 500, mixed)
	do()
	cancel()
	wait()
}

// all waits until all of Kafka's records are in the files, and checks them.
func (s *site) all(asked string) {
	s.t.Helper()
	s.g = s.machines[asked]
	s.expected.update()
	s.complete(2 * time.Minute)
	s.caughtUp(time.Minute)
	s.verify()
	s.acknowledged(s.p)
}

// finish calls all, stops the nodes and compares their logs.
func (s *site) finish(asked string) {
	s.t.Helper()
	s.all(asked)
	var running []*gateway
	for _, m := range s.machines {
		if m.run != nil {
			running = append(running, m)
		}
	}
	stopTogether(s.t, running...)
	logsAgree(s.t, running...)
}

// An operator's day by the runbook, under load. A cluster is formed and restarted. Then a node
// with a lost disk is replaced, and one with a lost machine.
func TestClusterRunbookOfADay(t *testing.T) {
	faults(t)
	s := newSite(t, 181)
	for _, block := range s.blocks("Form a cluster") {
		s.types(block)
	}
	s.loaded(func() {
		s.types(s.blocks("Restart or upgrade all nodes, one by one")[0])
	})
	s.all("n1")
	replace := s.blocks("Replace a dead node")
	s.loaded(func() {
		s.machines["n3"].kill9()
		if err := os.RemoveAll(s.machines["n3"].dataDir()); err != nil {
			t.Fatal(err)
		}
		s.types(replace[0])
	})
	s.all("n1")
	s.loaded(func() {
		s.machines["n3"].kill9()
		listen := regexp.MustCompile("`(listen = [^`]*)` under `\\[cluster\\]`").FindStringSubmatch(s.runbook)
		if listen == nil {
			t.Fatal("the runbook does not say what another machine's file has besides")
		}
		write(t, filepath.Join(s.homes["n4"], "etc", "forebay", "forebay.toml"),
			strings.Replace(s.sample, "[cluster]\n", "[cluster]\n"+listen[1]+"\n", 1))
		s.types(replace[1])
	})
	s.finish("n4")
}

// A single node grows to three, by the runbook, under load.
func TestClusterRunbookFromOneToThree(t *testing.T) {
	faults(t)
	s := newSite(t, 182)
	alone := regexp.MustCompile(`(?s)\[cluster\].*?(\[receiver\])`).ReplaceAllString(s.sample, "$1")
	file := filepath.Join(s.homes["n1"], "etc", "forebay", "forebay.toml")
	write(t, file, alone)
	s.machines["n1"].start()
	s.loaded(func() {
		s.machines["n1"].ready(time.Minute)
		for _, home := range s.homes { // the log keeps its one lane
			write(t, filepath.Join(home, "etc", "forebay", "forebay.toml"), strings.Replace(s.sample, "\nlanes =", "\n# lanes =", 1))
		}
		s.types(s.blocks("From one node to three")[0])
	})
	s.finish("n3")
}

// One disk of three is left, and a cluster is recovered from it by the runbook. The disk had
// everything, so nothing is lost or repeated.
func TestClusterRunbookOfTheLastDisk(t *testing.T) {
	faults(t)
	s := newSite(t, 183)
	for _, block := range s.blocks("Form a cluster") {
		s.types(block)
	}
	s.loaded(func() { s.machines["n1"].ready(time.Minute) })
	s.all("n1")
	s.machines["n2"].kill9()
	s.machines["n3"].kill9()
	last := s.blocks("Only one disk is left")
	s.types(last[0])
	s.loaded(func() { s.types(last[1]) })
	s.finish("n2")
	if _, err := os.Stat(filepath.Join(s.homes["n2"], "lib", "forebay.lost")); err != nil {
		t.Errorf("what the runbook moves away is not there: %v", err)
	}
	t.Log(fmt.Sprint(len(s.output.files), " batches"))
}
