package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"forebay/bench/whole"
	"forebay/internal/base/system"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

// peerLimit bounds each wait for a program in Java.
const peerLimit = 5 * time.Minute

func (m *move) peerLog() string {
	text, _ := os.ReadFile(filepath.Join(m.dir, "peer.log"))
	return string(text[max(0, len(text)-6000):])
}

// java starts a program in the move's directory. It ends with the test.
func (m *move) java(args ...string) *subprocess.Process {
	out, err := os.OpenFile(filepath.Join(m.dir, "peer.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	must(m.t, err)
	defer out.Close()
	cmd := exec.Command("java", append([]string{"-XX:TieredStopAtLevel=1"}, args...)...)
	cmd.Dir = m.dir
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = system.Child(true)
	return subprocess.ForTest(m.t, cmd)
}

// output returns the lines of the files that match a pattern.
func (m *move) output(pattern string) (lines []string) {
	names, err := filepath.Glob(filepath.Join(m.dir, pattern))
	must(m.t, err)
	for _, name := range names {
		text, _ := os.ReadFile(name) // a running peer may have moved it
		lines = append(lines, strings.Fields(string(text))...)
	}
	return lines
}

// stopUnderLoad sends SIGTERM once the peer is at work. Records arrive until it has ended.
func (m *move) stopUnderLoad(p *subprocess.Process, files string) {
	before := len(m.sent)
	await.Within(m.t, "the peer to write", peerLimit, func() bool {
		if p.Exited() {
			m.t.Fatalf("the peer has ended:\n%s", m.peerLog())
		}
		m.send(4)
		return len(m.output(files)) > before
	}, m.peerLog)
	must(m.t, p.Signal(syscall.SIGTERM))
	await.Within(m.t, "the peer to end", peerLimit, func() bool { m.send(4); return p.Exited() }, m.peerLog)
	m.written = m.output(files)
}

// peer returns the arguments of a peer of the benchmarks, and the pattern of its files.
func (m *move) peer(name string) (args []string, files string) {
	cmd, files, err := whole.Peer(name, m.dir, m.b.cluster.Brokers()[0], m.topic, m.group)
	must(m.t, err)
	return cmd.Args[1:], files
}

func (m *move) runConnect() {
	args, files := m.peer("connect")
	m.stopUnderLoad(m.java(args...), files)
}

// runSparkReceiver pauses the producer, because a graceful stop may leave stored blocks unwritten.
func (m *move) runSparkReceiver() {
	args, files := m.peer("spark")
	p := m.java(args...)
	await.Within(m.t, "no lag and no waiting batch", peerLimit, func() bool {
		m.written = m.output(files)
		return len(m.written) >= len(m.sent) && m.committed() == len(m.sent)
	}, m.peerLog)
	must(m.t, p.Signal(syscall.SIGTERM))
	await.Within(m.t, "the job to end", peerLimit, p.Exited, m.peerLog)
	m.written = m.output(files)
}

// committed counts the records below the group's offsets.
func (m *move) committed() (records int) {
	for _, next := range m.b.committed(m.group) {
		records += int(next)
	}
	return records
}

func (m *move) runFlume() {
	args, files := m.peer("flume")
	m.stopUnderLoad(m.java(args...), files)
	stopped := len(m.written)

	agent, err := os.ReadFile(filepath.Join(m.dir, "agent.conf"))
	must(m.t, err)
	m.file("agent.conf", regexp.MustCompile(`(?m)^a\.sources +=.*$`).ReplaceAllString(string(agent), "a.sources ="))
	p, committed := m.java(args...), m.committed()
	// Count the output instead of reading the metric ChannelSize, because Flume would serve its
	// metrics on all addresses.
	await.Within(m.t, "the channels to be empty", peerLimit, func() bool { return len(m.output(files)) >= committed }, m.peerLog)
	must(m.t, p.Signal(syscall.SIGTERM))
	await.Within(m.t, "the agent to end", peerLimit, p.Exited, m.peerLog)
	m.written = m.output(files)
	m.t.Logf("the channels held %d records", len(m.written)-stopped)
}
