// Package realkafka starts a real Apache Kafka cluster with one or three nodes for tests. It uses
// the jars from Maven Central, free ports on 127.0.0.1, and the test's own directory. The brokers
// are killed when the test process exits, for whatever reason. [Version] reports which Kafka
// release is used.
package realkafka

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"forebay/internal/base/system"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

// The credentials of the only user of a cluster with SASL.
const (
	User     = "forebay"
	Password = "forebay-secret"
)

// Options configure a cluster. The zero value is one node with plaintext.
type Options struct {
	// Nodes is 1 or 3. 0 means 1.
	Nodes int
	// Host is the address of the clients' listener, in the test's own network namespace. "" means
	// 127.0.0.1.
	Host string
	// TLS encrypts the clients' listener; MutualTLS also asks for a certificate.
	TLS, MutualTLS bool
	// SASL is "", "PLAIN", "SCRAM-SHA-256" or "SCRAM-SHA-512".
	SASL string
	// Set adds or replaces broker properties, as "key=value".
	Set []string
	// Listeners are further listeners of a single node, as "NAME:PROTOCOL". Set secures them.
	Listeners []string
	// Java holds further options for the brokers' virtual machine.
	Java []string
	// DiskBytes puts the nodes' data on a tmpfs of this size, which a test can fill. It is ignored
	// where that cannot be mounted: see Cluster.SmallDisk.
	DiskBytes int64
}

// Cluster is a running Kafka. It is not safe for concurrent use.
type Cluster struct {
	tb      testing.TB
	options Options
	dir     string
	jars    string
	disk    string // the mount point of the small disk, or ""
	id      string
	ports   []int // three per node: clients, controller, internal; then those of Options.Listeners
	nodes   []*node
}

type node struct {
	*subprocess.Process
	log string
}

// Start starts a cluster, and returns when every node serves. If Kafka is not available, it skips
// or fails the test: see Require.
func Start(tb testing.TB, options Options) *Cluster {
	tb.Helper()
	if options.Nodes == 0 {
		options.Nodes = 1
	}
	c := &Cluster{tb: tb, options: options, jars: jars(tb), dir: tb.TempDir(), id: clusterID()}
	c.ports = FreePorts(tb, 3*options.Nodes+len(options.Listeners))
	c.nodes = make([]*node, options.Nodes)
	if options.TLS || options.MutualTLS {
		MakeCertificates(tb, c.tlsDir())
	}
	c.mountDisk()
	c.format()
	if usesZooKeeper() {
		c.startZooKeeper()
	}
	for i := range c.nodes {
		c.start(i)
	}
	tb.Cleanup(func() {
		for i := range c.nodes {
			c.Kill9(i)
		}
	})
	for i := range c.nodes {
		c.await(i)
	}
	return c
}

// Brokers returns the addresses of the clients' listener, which is secured as Options say.
func (c *Cluster) Brokers() []string { return c.addresses(cmp.Or(c.options.Host, "127.0.0.1"), 0) }

// Internal returns the addresses of a plaintext listener that needs no credentials.
func (c *Cluster) Internal() []string { return c.addresses("127.0.0.1", 2) }

// Listener returns the address of the i-th of Options.Listeners.
func (c *Cluster) Listener(i int) string {
	return fmt.Sprintf("127.0.0.1:%d", c.ports[3*len(c.nodes)+i])
}

// CA is the PEM file of the authority that signed a TLS cluster's certificates.
func (c *Cluster) CA() string { return filepath.Join(c.tlsDir(), "ca.crt") }

// ClientCert is the certificate that a cluster with MutualTLS asks for.
func (c *Cluster) ClientCert() string { return filepath.Join(c.tlsDir(), "client.crt") }

// ClientKey belongs to ClientCert.
func (c *Cluster) ClientKey() string { return filepath.Join(c.tlsDir(), "client.key") }

// PID returns the process id of a running node, counted from 0.
func (c *Cluster) PID(i int) int { return c.nodes[i].PID() }

// Kill9 kills a node, counted from 0. It does nothing if the node does not run.
func (c *Cluster) Kill9(i int) {
	if n := c.nodes[i]; n != nil {
		n.Kill()
		c.nodes[i] = nil
	}
}

// Pause stops a node with SIGSTOP.
func (c *Cluster) Pause(i int) { _ = c.nodes[i].Signal(syscall.SIGSTOP) }

// Resume undoes Pause.
func (c *Cluster) Resume(i int) { _ = c.nodes[i].Signal(syscall.SIGCONT) }

// Restart kills a node if it runs, starts it, and waits until it serves.
func (c *Cluster) Restart(i int) {
	c.tb.Helper()
	c.Kill9(i)
	c.Boot(i)
}

// Boot starts a killed node and waits until it serves.
func (c *Cluster) Boot(i int) {
	c.tb.Helper()
	c.start(i)
	c.await(i)
}

// Tool runs one of Kafka's tools, such as org.apache.kafka.tools.ProducerPerformance. It returns
// the tool's output.
func (c *Cluster) Tool(ctx context.Context, class string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "java", append(c.ToolOptions(class), args...)...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("%s: %w\n%s", class, err, out.String())
	}
	return out.String(), nil
}

// ToolOptions returns the arguments with which java runs one of Kafka's tools.
func (c *Cluster) ToolOptions(class string) []string {
	return []string{
		"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx512m",
		"-Dlog4j2.configurationFile=" + filepath.Join(c.jars, "log4j2.properties"),
		"-cp", filepath.Join(c.jars, "lib", "*"), toolClass(class),
	}
}

func (c *Cluster) addresses(host string, listener int) []string {
	var addresses []string
	for i := range c.nodes {
		addresses = append(addresses, fmt.Sprintf("%s:%d", host, c.ports[3*i+listener]))
	}
	return addresses
}

func (c *Cluster) tlsDir() string { return filepath.Join(c.dir, "tls") }

func (c *Cluster) nodeDir(i int) string { return filepath.Join(c.dir, fmt.Sprintf("node-%d", i+1)) }

// SmallDisk returns a directory on the disk of Options.DiskBytes. It is "" if there is none,
// because mounting needs root on Linux.
func (c *Cluster) SmallDisk() string { return c.disk }

func (c *Cluster) mountDisk() {
	dir, size := filepath.Join(c.dir, "disk"), fmt.Sprint("size=", c.options.DiskBytes)
	if c.options.DiskBytes == 0 || runtime.GOOS != "linux" || os.Geteuid() != 0 || os.Mkdir(dir, 0o755) != nil {
		return
	}
	if exec.Command("mount", "-t", "tmpfs", "-o", size, "tmpfs", dir).Run() == nil {
		c.disk = dir
		c.tb.Cleanup(func() { _ = exec.Command("umount", "-l", dir).Run() })
	}
}

func (c *Cluster) dataDir(i int) string {
	if c.disk != "" {
		return filepath.Join(c.disk, fmt.Sprintf("node-%d", i+1))
	}
	return filepath.Join(c.nodeDir(i), "data")
}

func (c *Cluster) format() {
	c.tb.Helper()
	for i := range c.nodes {
		if err := os.MkdirAll(c.nodeDir(i), 0o755); err != nil {
			c.tb.Fatal(err)
		}
		properties := filepath.Join(c.nodeDir(i), "server.properties")
		if err := os.WriteFile(properties, []byte(c.properties(i)), 0o644); err != nil {
			c.tb.Fatal(err)
		}
		if usesZooKeeper() {
			continue
		}
		args := []string{"format", "-t", c.id, "-c", properties, "--ignore-formatted"}
		if strings.HasPrefix(c.options.SASL, "SCRAM") {
			args = append(args, "--add-scram", fmt.Sprintf("%s=[name=%s,password=%s]", c.options.SASL, User, Password))
		}
		if _, err := c.Tool(c.tb.Context(), "kafka.tools.StorageTool", args...); err != nil {
			c.tb.Fatal(err)
		}
	}
}

func (c *Cluster) start(i int) {
	c.tb.Helper()
	c.nodes[i] = c.launch("kafka.Kafka", filepath.Join(c.nodeDir(i), "server.properties"), filepath.Join(c.nodeDir(i), "kafka.log"))
}

// launch starts a server's process.
func (c *Cluster) launch(class, properties, log string) *node {
	c.tb.Helper()
	out, err := os.Create(log)
	if err != nil {
		c.tb.Fatal(err)
	}
	defer out.Close()
	cmd := exec.Command("java", append(slices.Concat(compilerOptions(), c.options.Java), "-Xmx512m", "-XX:+UseG1GC", "-XX:+ExitOnOutOfMemoryError",
		"-Dlog4j2.configurationFile="+filepath.Join(c.jars, "log4j2.properties"),
		"-cp", filepath.Join(c.jars, "lib", "*"), class, properties)...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = system.Child(true)
	process, err := subprocess.Start(cmd)
	if err != nil {
		c.tb.Fatal(err)
	}
	return &node{process, log}
}

// compilerOptions turns off Java's optimizing compiler, which costs a short-lived broker more CPU
// time than it saves. Long runs and those that measure keep it.
func compilerOptions() []string {
	for _, long := range []string{"FOREBAY_BENCH", "FOREBAY_SOAK", "FOREBAY_FAULTS"} {
		if os.Getenv(long) != "" {
			return nil
		}
	}
	return []string{"-XX:TieredStopAtLevel=1"}
}

// await waits until a node logs that it serves.
func (c *Cluster) await(i int) {
	c.tb.Helper()
	n := c.nodes[i]
	var text []byte
	await.That(c.tb, "Kafka to start", func() bool {
		text, _ = os.ReadFile(n.log)
		if n.Exited() {
			c.tb.Fatalf("Kafka ended at its start:\n%s", tail(text))
		}
		return startedLine.Match(text)
	}, func() string { return string(tail(text)) })
}

func tail(text []byte) []byte { return text[max(0, len(text)-8000):] }

func clusterID() string {
	var id [16]byte
	_, _ = rand.Read(id[:])
	id[0] &= 0x7f // the tool would take an id that begins with '-' for an option
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// FreePort returns a free port of 127.0.0.1: see FreePorts.
func FreePort(tb testing.TB) int {
	tb.Helper()
	return FreePorts(tb, 1)[0]
}

// FreePorts returns free ports of 127.0.0.1. They lie below the ephemeral range, so no outgoing
// connection can take them meanwhile.
func FreePorts(tb testing.TB, count int) []int {
	tb.Helper()
	var b [2]byte
	for range 200 {
		_, _ = rand.Read(b[:])
		base := 20000 + (int(b[0])<<8|int(b[1]))%12000
		if taken := firstTaken(base, count); taken == nil {
			ports := make([]int, count)
			for i := range ports {
				ports[i] = base + i
			}
			return ports
		}
	}
	tb.Fatal("no free ports")
	return nil
}

func firstTaken(base, count int) error {
	var errs []error
	for port := base; port < base+count; port++ {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			errs = append(errs, err)
			continue
		}
		l.Close()
	}
	return errors.Join(errs...)
}
