package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"forebay/bench/whole"
	"forebay/internal/e2e/kafka"
	"forebay/internal/system"
)

// peerLimit bounds each wait for a program in Java.
const peerLimit = 5 * time.Minute

// peerProcess is a running peer.
type peerProcess struct {
	cmd  *exec.Cmd
	done chan struct{}
}

func (m *move) peerLog() string {
	text, _ := os.ReadFile(filepath.Join(m.dir, "peer.log"))
	return string(text[max(0, len(text)-6000):])
}

// java starts a program in the move's directory. It ends with the test.
func (m *move) java(args ...string) *peerProcess {
	out, err := os.OpenFile(filepath.Join(m.dir, "peer.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	must(m.t, err)
	defer out.Close()
	p := &peerProcess{exec.Command("java", append([]string{"-XX:TieredStopAtLevel=1"}, args...)...), make(chan struct{})}
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr, p.cmd.SysProcAttr = m.dir, out, out, system.Child(true)
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Linux kills a child when the thread that started it ends.
		defer close(p.done)
		started <- p.cmd.Start()
		_ = p.cmd.Wait()
	}()
	must(m.t, <-started)
	m.t.Cleanup(func() { _ = p.cmd.Process.Kill(); <-p.done })
	return p
}

func (p *peerProcess) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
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
func (m *move) stopUnderLoad(p *peerProcess, files string) {
	before := len(m.sent)
	await(m.t, "the peer to write", peerLimit, func() bool {
		if p.ended() {
			m.t.Fatalf("the peer has ended:\n%s", m.peerLog())
		}
		m.send(4)
		return len(m.output(files)) > before
	}, m.peerLog)
	must(m.t, p.cmd.Process.Signal(syscall.SIGTERM))
	await(m.t, "the peer to end", peerLimit, func() bool { m.send(4); return p.ended() }, m.peerLog)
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

func (m *move) runSparkReceiver() {
	args, files := m.peer("spark")
	m.stopUnderLoad(m.java(append([]string{"-Dspark.streaming.stopGracefullyOnShutdown=true"}, args...)...), files)
}

func (m *move) runFlume() {
	args, files := m.peer("flume")
	m.stopUnderLoad(m.java(args...), files)
	stopped := len(m.written)

	agent, err := os.ReadFile(filepath.Join(m.dir, "agent.conf"))
	must(m.t, err)
	m.file("agent.conf", regexp.MustCompile(`(?m)^a\.sources +=.*$`).ReplaceAllString(string(agent), "a.sources ="))
	p, committed := m.java(args...), 0
	for _, next := range m.b.committed(m.group) {
		committed += int(next)
	}
	// Flume would serve its metrics on all addresses, so the output tells what ChannelSize would.
	await(m.t, "the channels to be empty", peerLimit, func() bool { return len(m.output(files)) >= committed }, m.peerLog)
	must(m.t, p.cmd.Process.Signal(syscall.SIGTERM))
	await(m.t, "the agent to end", peerLimit, p.ended, m.peerLog)
	m.written = m.output(files)
	m.t.Logf("the channels held %d records", len(m.written)-stopped)
}

// sparkArgs returns the options of a JVM with Spark's jars. ZooKeeper is among them.
func (m *move) sparkArgs() []string {
	pom, err := os.ReadFile("testdata/spark/pom.xml")
	must(m.t, err)
	dir, err := kafka.Fetch("spark-jobs", pom, []byte("rootLogger.level=warn\nrootLogger.appenderRef.c.ref=c\nappender.c.type=Console\nappender.c.name=c\n"))
	must(m.t, err)
	args := []string{"-Xmx1g", "-Dlog4j2.configurationFile=" + dir + "/log4j2.properties"}
	for name := range strings.FieldsSeq("java.lang java.lang.invoke java.io java.net java.nio java.util java.util.concurrent sun.nio.ch sun.security.action") {
		args = append(args, "--add-opens=java.base/"+name+"=ALL-UNNAMED")
	}
	return append(args, "-cp", m.dir+":"+dir+"/lib/*")
}

// sparkJob compiles the job with the page's lines, and starts it.
func (m *move) sparkJob(mode string) *peerProcess {
	args := m.sparkArgs()
	source, err := os.ReadFile("testdata/spark/Job.java")
	must(m.t, err)
	m.file("Job.java", strings.Replace(string(source), "// The test puts the lines of the page here.", m.block("java", "offsetRanges"), 1))
	if out, err := exec.CommandContext(m.t.Context(), "javac", "-nowarn", "-proc:none", "-cp", args[len(args)-1], m.dir+"/Job.java").CombinedOutput(); err != nil {
		m.t.Fatalf("compiling: %v\n%s", err, out)
	}
	return m.java(append(args, "Job", mode, m.b.cluster.Brokers()[0], m.topic, m.group)...)
}

func (m *move) runDirectStream() {
	m.stopUnderLoad(m.sparkJob("direct"), "out/*/part-*")
	m.t.Logf("the job wrote %d records, and commitAsync left %v", len(m.written), m.b.committed(m.group))
}

func (m *move) runStructured() {
	m.stopUnderLoad(m.sparkJob("structured"), "out/part-*")
	await(m.t, "the last run to end", peerLimit, m.sparkJob("finish").ended, m.peerLog)
	// Readers of this sink see only the files that its log names.
	m.written = nil
	named := regexp.MustCompile(`part-[^"]+`).FindAllString(strings.Join(m.output("out/_spark_metadata/[0-9]*"), " "), -1)
	slices.Sort(named)
	for _, name := range slices.Compact(named) {
		m.written = append(m.written, m.output("out/"+name)...)
	}
}

// runZooKeeper stores offsets in a real ZooKeeper, as the reliable receiver of Spark 2 does.
func (m *move) runZooKeeper() {
	args, port := m.sparkArgs(), kafka.FreePort(m.t)
	m.file("zoo.cfg", fmt.Sprintf("dataDir=zk\nclientPortAddress=127.0.0.1\nclientPort=%d\nadmin.enableServer=false\n", port))
	m.java(append(slices.Clone(args), "org.apache.zookeeper.server.ZooKeeperServerMain", "zoo.cfg")...)
	m.file("zkCli.sh", "#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 '"+strings.Join(args, "' '")+"' org.apache.zookeeper.ZooKeeperMain \"$@\"\n")
	address := fmt.Sprint("127.0.0.1:", port)
	m.page = strings.ReplaceAll(m.page, "localhost:2181", address)
	path, commands := "", ""
	for _, name := range []string{"consumers", m.group, "offsets", m.topic} {
		path += "/" + name
		commands += "create " + path + "\n"
	}
	for partition, next := range m.writeSome() {
		commands += fmt.Sprintf("create %s/%d %d\n", path, partition, next-1)
	}
	var out []byte
	await(m.t, "ZooKeeper to take the offsets", peerLimit, func() bool {
		cmd := exec.CommandContext(m.t.Context(), m.dir+"/zkCli.sh", "-server", address)
		cmd.Stdin = strings.NewReader(commands)
		out, _ = cmd.CombinedOutput()
		return strings.Contains(string(out), "Created "+path+"/2")
	}, func() string { return string(out) }, m.peerLog)
}
