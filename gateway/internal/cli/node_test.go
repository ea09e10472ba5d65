package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/gateway/internal/config"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/loopback"
	"forebay/internal/record"
	"forebay/internal/storage/datadir"
	"forebay/internal/test/await"
	"forebay/internal/test/fakekafka"
	"forebay/sinks"
)

// patience bounds every wait of these tests.
const patience = 30 * time.Second

// bounded returns the context for a command that must finish. Without a limit, a command that waits
// forever, or a node that starts although it should fail, would stall the whole package until its
// timeout, and its output would be lost.
func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	t.Cleanup(cancel)
	return ctx
}

// harness has a fake Kafka, a node that may be running, and runs commands against that node.
type harness struct {
	// extra has the kinds of other modules.
	extra []sinks.Kind

	t       *testing.T
	dir     string
	address string
	client  *apiclient.Client
	kafka   *kfake.Cluster
	cl      *kgo.Client
}

func newHarness(t *testing.T) *harness {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, "clicks"), kfake.GroupMinSessionTimeout(time.Second),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	if err != nil {
		t.Fatal(err)
	}
	fakekafka.LimitRebalances(cluster, patience/3)
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cl.Close(); cluster.Close() })
	fakekafka.SetRetention(t, cl, "clicks", fakekafka.Century)
	d := &harness{t: t, dir: t.TempDir(), kafka: cluster, cl: cl}
	d.move()
	return d
}

// reserved holds the addresses of the running tests. Their nodes do not listen all the time.
var reserved struct {
	sync.Mutex
	addresses []string
}

// freeAddress returns an address on which nobody listens. No other test gets it while t runs.
func freeAddress(t *testing.T) string {
	t.Helper()
	reserved.Lock()
	defer reserved.Unlock()
	address, err := loopback.Free(reserved.addresses...)
	if err != nil {
		t.Fatal(err)
	}
	reserved.addresses = append(reserved.addresses, address)
	t.Cleanup(func() {
		reserved.Lock()
		defer reserved.Unlock()
		reserved.addresses = slices.DeleteFunc(reserved.addresses, func(a string) bool { return a == address })
	})
	return address
}

// move gives the node a free address, because its old one may be taken after a long stop.
func (d *harness) move() {
	d.t.Helper()
	d.address = freeAddress(d.t)
	d.client = apiclient.New(d.address, "")
}

// anywhere makes the next start listen on any port. Use it for a start that must fail.
func (d *harness) anywhere() {
	d.t.Helper()
	change(d.t, d.path("forebay.toml"), func(text []byte) []byte {
		return bytes.Replace(text, []byte(d.address), []byte("127.0.0.1:0"), 1)
	})
}

func (d *harness) path(name string) string { return filepath.Join(d.dir, name) }

func (d *harness) produce(partition int32, values ...string) {
	d.t.Helper()
	for i, v := range values {
		r := &kgo.Record{
			Topic: "clicks", Partition: partition, Key: []byte("k"), Value: []byte(v), Timestamp: time.UnixMilli(1_700_000_000_000 + int64(i)),
			Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("v")}},
		}
		if err := d.cl.ProduceSync(d.t.Context(), r).FirstErr(); err != nil {
			d.t.Fatal(err)
		}
	}
}

// run starts the node with these sinks and waits until it is ready. stop ends it, and expects exit
// code 0.
func (d *harness) run(sinks string) (stop func()) {
	d.t.Helper()
	d.configure(sinks)
	return d.start()
}

// start is like run, but uses the existing configuration.
func (d *harness) start() (stop func()) {
	d.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var log bytes.Buffer
	ended := make(chan int, 1)
	go func() {
		ended <- (&program{out: new(bytes.Buffer), err: &log, extra: d.extra}).run(ctx, []string{"run", "-c", d.path("forebay.toml")})
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		select {
		case code := <-ended:
			if code != exitOK {
				d.t.Errorf("run ended with %d:\n%s", code, log.String())
			}
		case <-time.After(await.Patience):
			var stacks strings.Builder
			_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1)
			d.t.Errorf("the node did not stop:\n%s", &stacks)
		}
	})
	d.t.Cleanup(stop)
	d.awaitReady()
	return stop
}

func (d *harness) awaitReady() {
	d.t.Helper()
	d.await("the node to be ready", func() bool {
		reasons, err := d.client.Ready(d.t.Context())
		return err == nil && len(reasons) == 0
	})
}

// configure writes the node's configuration, with these sinks.
func (d *harness) configure(sinks string) {
	d.t.Helper()
	text := fmt.Sprintf(`[node]
dataDir = %q
http = %q
[wal]
minFree = "1MiB"
retention = "1h"
[receiver]
maxRate = 5000
[receiver.kafka]
brokers = [%q]
topics = ["clicks"]
[batch]
interval = "100ms"
%s`, d.path("data"), d.address, d.kafka.ListenAddrs()[0], sinks)
	if err := os.WriteFile(d.path("forebay.toml"), []byte(text), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

func (d *harness) await(what string, ok func() bool) {
	d.t.Helper()
	await.That(d.t, what, ok)
}

// awaitSinks waits until every named sink is in the state, with its cursor at seq.
func (d *harness) awaitSinks(state string, seq uint64, names ...string) {
	d.t.Helper()
	for _, name := range names {
		d.await(fmt.Sprintf("sink %s to be %s at batch %d", name, state, seq), func() bool {
			status, err := d.client.Status(d.t.Context())
			if err != nil || len(status.Lanes) == 0 {
				return false
			}
			for _, s := range status.Lanes[0].Sinks {
				if s.Name == name {
					return s.State == state && s.Cursor == record.BatchID{Seq: seq}.String()
				}
			}
			return false
		})
	}
}

// command runs one command line against the node.
func (d *harness) command(line string) (out, errs string, code int) {
	d.t.Helper()
	var stdout, stderr bytes.Buffer
	args := strings.Fields(line)
	isLocal := strings.Contains(line, "wal ") || strings.Contains(line, "validate") || strings.HasPrefix(line, "operator adopt") || args[0] == "audit"
	if !isLocal {
		args = append(args, "--addr", d.address)
	}
	code = (&program{out: &stdout, err: &stderr, extra: d.extra}).run(bounded(d.t), args)
	return stdout.String(), stderr.String(), code
}

// transcript plays command lines and compares all that they print with a golden file.
func (d *harness) transcript(name string, lines ...string) {
	d.t.Helper()
	var b strings.Builder
	for _, line := range lines {
		out, errs, code := d.command(line)
		fmt.Fprintf(&b, "$ forebay %s\n%s%s", line, out, errs)
		if code != exitOK {
			fmt.Fprintf(&b, "exit code %d\n", code)
		}
		b.WriteString("\n")
	}
	got := d.plain(b.String())
	path := filepath.Join("testdata", "node", name+".txt")
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			d.t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		d.t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		d.t.Errorf("%s (-want +got):\n%s", path, diff)
	}
}

// plain replaces the text that differs between runs. Inside tables it keeps the text's length.
func (d *harness) plain(text string) string {
	for _, r := range []struct{ pattern, by string }{
		{regexp.QuoteMeta(d.dir), "DIR"},
		{regexp.QuoteMeta(d.address), "ADDRESS"},
		{regexp.QuoteMeta(d.kafka.ListenAddrs()[0]), "BROKER"},
		{`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z`, "YYYY-MM-DDTHH:MM:SS.000Z"},
		{`"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d[0-9.]*Z"`, `"TIME"`},
		{`version \d+\.\d+\.\d+`, "version X"},
		{`and [0-9hms]+ behind`, "and Ns behind"},
		{`goes back [0-9hms]+`, "goes back Ns"},
		{`term \d+`, "term N"},
		{`(intake +)\d+ records/s, [0-9.]+ \w+/s, limit 5000/s.*`, "${1}N records/s, N B/s, limit 5000/s"},
		{`(log +)[0-9.]+ \w+, entries \d+ to \d+, floor \d+`, "${1}N B, entries N to N, floor N"},
	} {
		text = regexp.MustCompile(r.pattern).ReplaceAllString(text, r.by)
	}
	return text
}

// TestCommandsAgainstANode runs every command that queries or changes a node, and checks its whole
// output.
func TestCommandsAgainstANode(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	file := func(name, more string) string {
		return fmt.Sprintf("[sinks.%s]\n%s\n[sinks.%s.file]\ndir = %q\nencoding = \"utf8\"\n", name, more, name, d.path(name))
	}
	strict := file("strict", `refused = "park"`) + "[sinks.strict.mapping]\nvalue = 'split(value, \"|\")[1]'\n"
	stop := d.run(file("files", "") + file("old", "") + strict)
	d.transcript("before", "parked list", "gaps list", "batches")
	d.produce(0, "a|1")
	d.awaitSinks("idle", 2, "files", "old", "strict")
	d.produce(0, "bad")
	d.awaitSinks("idle", 3, "files", "old", "strict")
	stop()

	// While the node is down, a sink leaves the configuration, and Kafka deletes unread records.
	d.produce(0, "x|1", "x|2", "x|3")
	below := kadm.Offsets{}
	below.Add(kadm.Offset{Topic: "clicks", Partition: 0, At: 4})
	if _, err := kadm.NewClient(d.cl).DeleteRecords(t.Context(), below); err != nil {
		t.Fatal(err)
	}
	stop = d.run(file("files", "") + strict)
	d.produce(1, "b|2")
	d.awaitSinks("idle", 4, "files", "strict")
	d.transcript("status", "status", "sinks list", "batches", "batches --limit 1", "batches --before 2", "batches --lane 1")
	// A sink shows its pause a moment after the command, when its worker has stopped.
	wants(t, exitOK, "forebay sinks pause strict --addr "+d.address)
	d.awaitSinks("paused", 4, "strict")
	d.transcript("sinks",
		"sinks pause strict", "sinks list", "sinks pause strict -o json", "sinks resume strict", "sinks resume strict -o json",
		"sinks pause none", "sinks remove files --gives-up-from 0-4", "sinks remove old --gives-up-from 0-2",
		"sinks remove old --gives-up-from 0-3", "sinks remove old --gives-up-from 0-3 -o json")
	d.transcript("parked", "parked list", "parked show 1", "parked show 1 -o json", "parked discard 1 7", "parked discard 1", "parked list", "parked list -o json", "parked show 1")
	d.transcript("gaps", "gaps list", "gaps skip clicks 1", "gaps skip clicks 0 -o json", "gaps list")
	d.awaitSinks("idle", 5, "files", "strict")
	d.transcript("after", "gaps skip clicks 0", "status", "wal verify --data-dir "+d.dir+"/nowhere")
	if out, errs, code := d.command("wal verify -c " + d.path("forebay.toml")); code != exitOK || !strings.Contains(out, "intact") {
		t.Errorf("verify of a running node: exit code %d\n%s%s", code, out, errs)
	}
	for _, line := range []string{"status", "batches", "sinks list", "parked list", "gaps list"} {
		out, _, code := d.command(line + " -o json")
		if code != exitOK || !json.Valid([]byte(out)) {
			t.Errorf("%s -o json: exit code %d\n%s", line, code, out)
		}
	}
	shown, _, code := d.command("config show")
	if f, err := config.Parse("forebay.toml", []byte(shown), builtInKinds()); code != exitOK || err != nil || f.Receiver.MaxRate != 5000 {
		t.Errorf("config show of a node is no configuration (exit code %d): %v\n%s", code, err, shown)
	}
	stop()
	if _, errs, code := d.command("status"); code != exitUnavailable || !strings.Contains(errs, d.address) {
		t.Errorf("without the node: exit code %d, %s", code, errs)
	}
}

// A failed run reports its error once, in the log, and ends with that error's exit code.
func TestARunThatFailsSaysItOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		format string
		block  func(d *harness)
		code   int
		words  string
	}{
		"the address is in use": {"text", func(d *harness) {
			l, err := net.Listen("tcp", d.address)
			if err != nil {
				d.t.Fatal(err)
			}
			d.t.Cleanup(func() { l.Close() })
		}, exitTryAgain, ": in use by another process; stop that process"},
		"another node's directory": {"json", func(d *harness) {
			if err := os.MkdirAll(d.path("data"), 0o750); err != nil {
				d.t.Fatal(err)
			}
			if err := os.WriteFile(d.path("data/node.json"), []byte(`{"version":1,"node":"n9","gateway":"forebay"}`), 0o600); err != nil {
				d.t.Fatal(err)
			}
		}, exitFailure, "correct node.id or node.dataDir"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newHarness(t)
			c.block(d)
			text := fmt.Sprintf("[node]\ndataDir = %q\nhttp = %q\nlogFormat = %q\n[receiver.kafka]\nbrokers = [\"127.0.0.1:1\"]\ntopics = [\"clicks\"]\n[sinks.out.stdout]\n",
				d.path("data"), d.address, c.format)
			if err := os.WriteFile(d.path("forebay.toml"), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			var out, log bytes.Buffer
			code := (&program{out: &out, err: &log}).run(bounded(t), []string{"run", "--config", d.path("forebay.toml")})
			if code != c.code || strings.Count(log.String(), c.words) != 1 || out.Len() > 0 {
				t.Errorf("exit code %d, want %d; %q must be said once:\n%s%s", code, c.code, c.words, log.String(), out.String())
			}
			if c.format == "json" {
				for line := range strings.Lines(log.String()) {
					if !json.Valid([]byte(line)) {
						t.Errorf("no JSON: %s", line)
					}
				}
			}
		})
	}
}

func TestExitCodes(t *testing.T) {
	for _, c := range []struct {
		err  error
		want int
	}{
		{fmt.Errorf("else"), exitFailure},
		{&exitError{code: exitTorn}, exitTorn},
		{usageError{fmt.Errorf("what")}, exitUsage},
		{fmt.Errorf("loading: %w", config.Problems{{}}), exitBadConfig},
		{fmt.Errorf("starting: %w", datadir.ErrInUse), exitTryAgain},
		{fmt.Errorf("asking: %w", apiclient.ErrUnavailable), exitUnavailable},
		{&apiclient.AnswerError{Status: 503}, exitTryAgain},
		{&apiclient.AnswerError{Status: 409}, exitFailure},
	} {
		if got := exitCode(c.err); got != c.want {
			t.Errorf("%v: exit code %d, want %d", c.err, got, c.want)
		}
	}
}
