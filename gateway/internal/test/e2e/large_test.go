package e2e_test

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// A record that repeats one letter a billion times compresses to a few hundred KiB, so Kafka
// accepts it. A gateway with 3 GiB of memory cannot read it. That partition blocks and names the
// reason, the others continue, and `gaps skip` passes the record. A record below the documented
// limit arrives.
//
// The gateway also has only 1,024 descriptors. It is killed, and meets the record again. From then
// on nobody reads its output, and silent connections crowd its port.
func TestOneMessageStopsNobody(t *testing.T) {
	const memory = 3 << 30
	const limit = memory / 16
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("letters", 2)
	g := newGateway(t, b.settings(topic))
	for _, n := range g.all() {
		n.prepare = limited(memory, "")
	}
	g.up()
	letter := func(partition int32, size int) {
		t.Helper()
		cl, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Internal()...),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.ZstdCompression()),
			kgo.ProducerBatchMaxBytes(1<<30), kgo.BrokerMaxWriteBytes(1<<30), kgo.MaxBufferedBytes(2<<30))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		if err := cl.ProduceSync(t.Context(), &kgo.Record{
			Topic: topic, Partition: partition,
			Value: bytes.Repeat([]byte("a"), size),
		}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	letter(0, 1000<<20)
	letter(1, limit-1<<20)
	await.That(t, "the record to be found",
		func() bool { return g.partition(topic, 0).State == "blocked" }, g.show)
	if detail := g.partition(topic, 0).Detail; !strings.Contains(detail,
		fmt.Sprintf("is larger than %d MiB when decompressed", limit>>20)) {
		t.Errorf("it says %q", detail)
	}
	await.That(t, "the largest record that is always taken",
		func() bool {
			g.alive()
			return len(linesIn(t, g.dir, "files")) == 1
		}, g.show)
	t.Logf("peak memory %d MiB", g.peakMemory()>>20)

	g.kill9()
	for _, n := range g.all() {
		n.prepare = limited(memory, fullPipe(t))
	}
	g.start()
	await.That(t, "the record to be found again", func() bool {
		g.alive()
		return g.partition(topic, 0).State == "blocked"
	}, g.show)
	for _, n := range g.all() {
		connectSilently(t, n.http, 2*fewDescriptors)
	}
	letter(0, 10)
	letter(1, 10)
	await.That(t, "the other partition to go on",
		func() bool { return g.partition(topic, 1).Next == 2 }, g.show)
	var gap api.Gap
	g.ask(&gap, "gaps", "skip", topic, "0")
	if gap.First != 0 || gap.Last != 0 {
		t.Errorf("skipped %+v", gap)
	}
	await.That(t, "what lies behind it", func() bool { return g.partition(topic, 0).Next == 2 }, g.show)
	await.That(t, "the sink to have everything",
		func() bool { return len(linesIn(t, g.dir, "files")) == 3 }, g.show)
	g.stop()
}

const fewDescriptors = 1024

// limited starts the program with that much memory and with few descriptors. Its output goes to
// the named file, if there is one.
func limited(memory int, output string) func(*exec.Cmd) {
	return func(c *exec.Cmd) {
		script := fmt.Sprintf(`exec prlimit --as=%d --nofile=%d "$@"`, memory, fewDescriptors)
		if output != "" {
			script += ` >"$0" 2>&1`
		}
		c.Args = append([]string{"sh", "-c", script, output, c.Path}, c.Args[1:]...)
		c.Path = "/bin/sh"
		// This build links glibc, which reserves 64 MiB of addresses for each thread. The static
		// program of `make build` does not.
		c.Env = append(os.Environ(), "MALLOC_ARENA_MAX=1")
	}
}

// fullPipe returns the path of a named pipe that is full, and whose reader never reads.
func fullPipe(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(path, 0o600))
	fd, err := syscall.Open(path, syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	must(t, err)
	t.Cleanup(func() { _ = syscall.Close(fd) })
	for page := make([]byte, os.Getpagesize()); err == nil; {
		_, err = syscall.Write(fd, page)
	}
	if !errors.Is(err, syscall.EAGAIN) {
		t.Fatal(err)
	}
	return path
}

// connectSilently opens connections that send nothing. They stay open until the test ends.
func connectSilently(t *testing.T, address string, count int) {
	t.Helper()
	for i := range count {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
		t.Cleanup(func() { _ = conn.Close() })
	}
}
