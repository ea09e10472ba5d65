package whole

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"forebay/internal/test/realkafka"
)

func TestMain(m *testing.M) {
	if os.Getenv(bareEnv) != "" { // this process is a bare consumer: see bare.plan
		fmt.Fprintln(os.Stderr, consumeBare(os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5], os.Args[6]))
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// TestPeers measures all peers in all scenarios. These variables configure it:
//
//	FOREBAY_BENCH_SCALE   the share of each scenario's records (default 1)
//	FOREBAY_PEERS_ROUNDS  the number of turns per peer (default 3)
//	FOREBAY_PEERS_ONLY    a regular expression for "scenario/peer"; Forebay always runs
//	FOREBAY_BENCH_OUT     where peers.md, peers.json and peers.svg go (default `results`)
func TestPeers(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures Forebay beside Kafka Connect, Flume and Spark for more than an hour; run it with `make bench NAME=peers`")
	}
	h := newHarness(t)
	scale, rounds := setting(t, "FOREBAY_BENCH_SCALE", 1.0), int(setting(t, "FOREBAY_PEERS_ROUNDS", 3))
	only, err := regexp.Compile(os.Getenv("FOREBAY_PEERS_ONLY"))
	if err != nil {
		t.Fatal(err)
	}
	r := report{When: time.Now().UTC().Truncate(time.Second), CPUs: runtime.NumCPU()}
	for _, s := range scenarios {
		s.records = int(float64(s.records) * scale)
		var some []peer
		matched := false
		for i, p := range s.peers() {
			matches := only.MatchString(s.name+"/"+p.name) && (p.only == "" || p.only == s.name)
			matched = matched || matches
			if i == 0 || matches {
				some = append(some, p)
			}
		}
		if matched {
			r.Scenarios = append(r.Scenarios, h.measure(t, s, some, rounds))
			save(t, r) // save now, because the next scenario may fail
		}
	}
	if len(r.Scenarios) == 0 {
		t.Fatalf("%q matches no scenario and peer", only)
	}
	fmt.Println(r.markdown())
}

func setting(t *testing.T, name string, otherwise float64) float64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	value, err := strconv.ParseFloat(text, 64)
	if err != nil || value <= 0 {
		t.Fatalf("%s is %q, want a number above 0", name, text)
	}
	return value
}

// harness holds a real broker and the built program.
type harness struct {
	cluster *realkafka.Cluster
	program string
	runs    int
	topics  int
}

func newHarness(t *testing.T, set ...string) *harness {
	t.Helper()
	// The delay lets members that start together join together. Kafka's default is 3 s.
	h := &harness{cluster: realkafka.Start(t, realkafka.Options{Set: append(set, "group.initial.rebalance.delay.ms=1000")})}
	h.program = buildProgram(t)
	return h
}

// buildProgram builds Forebay, unless FOREBAY_TEST_BIN has it.
func buildProgram(t *testing.T) string {
	t.Helper()
	if dir := os.Getenv("FOREBAY_TEST_BIN"); dir != "" {
		return filepath.Join(dir, "forebay")
	}
	program := filepath.Join(t.TempDir(), "forebay")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program,
		"forebay/cmd/forebay").CombinedOutput(); err != nil {
		t.Fatalf("building the program: %v\n%s", err, out)
	}
	return program
}

// measure fills a topic, and runs each peer once per round.
func (h *harness) measure(t *testing.T, s scenario, some []peer, rounds int) result {
	t.Helper()
	r := result{Name: s.name, Records: s.records, Size: s.size}
	for _, p := range some {
		r.Lines = append(r.Lines, line{Name: p.name, Durable: p.durable})
		if err := h.dryRun(t, s, p.program); err != nil {
			t.Fatalf("%s: %v", p.name, err)
		}
	}
	topic := h.fill(t, s)
	if _, err := h.turn(t, s, bare{}, topic); err != nil { // warms the broker up
		t.Fatal(err)
	}
	for round := range rounds {
		disk, err := rawDisk(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		r.Disk = append(r.Disk, disk)
		for turn := range some {
			i := (turn + round) % len(some)
			if round%2 == 1 {
				i = len(some) - 1 - i // so that no peer always follows the same one
			}
			l := &r.Lines[i]
			if len(l.Rounds) < round {
				continue // it has failed
			}
			f, err := h.turn(t, s, some[i].program, topic)
			if err != nil { // retry once, to save the hour of other figures
				t.Errorf("%s, round %d: %s: %v", s.name, round+1, l.Name, err)
				f, err = h.turn(t, s, some[i].program, topic)
			}
			switch {
			case err != nil && i == 0:
				t.Fatalf("there is nothing to compare with: %s has failed again: %v", l.Name, err)
			case err != nil:
				t.Errorf("%s, round %d: %s, which is left out now: %v", s.name, round+1, l.Name, err)
				continue
			}
			l.Rounds = append(l.Rounds, f)
			if gateway, ok := some[i].program.(forebay); ok && f.Seconds < leastIntervals*gateway.batchInterval().Seconds() {
				t.Logf("%s: the run was shorter than %d batch intervals, so its rate is too low: increase SCALE", l.Name, leastIntervals)
			}
			t.Logf("%s, round %d: %s: %.0f records/s, %.1f CPU s, lost %d, repeated %d", s.name, round+1,
				l.Name, r.rate(f), f.CPU, f.Lost, f.Repeated)
		}
	}
	r.Lines = slices.DeleteFunc(r.Lines, func(l line) bool { return len(l.Rounds) < rounds })
	h.forget(t, topic)
	return r
}

// fill creates a new topic with the scenario's records.
func (h *harness) fill(t *testing.T, s scenario) (topic string) {
	t.Helper()
	h.topics++
	topic = fmt.Sprintf("topic%d", h.topics)
	if err := s.produce(t.Context(), h.cluster.Brokers(), topic); err != nil {
		t.Fatal(err)
	}
	return topic
}

func (h *harness) forget(t *testing.T, topics ...string) {
	t.Helper()
	if err := forget(t.Context(), h.cluster.Brokers(), topics...); err != nil {
		t.Fatal(err)
	}
}

// turn runs one program once, in a temporary directory.
func (h *harness) turn(t *testing.T, s scenario, p program, topic string) (figures, error) {
	t.Helper()
	j := h.job(t, s, topic)
	defer os.RemoveAll(j.Dir)
	plan, err := p.plan(j)
	if err != nil {
		return figures{}, err
	}
	syscall.Sync() // so that no run pays for another's dirty pages
	return plan.run(t.Context(), j, h.cluster.PID(0))
}

// dryRun plans a run and starts nothing. Missing jars are thus fetched now, not after an hour.
func (h *harness) dryRun(t *testing.T, s scenario, p program) error {
	t.Helper()
	j := h.job(t, s, "none")
	defer os.RemoveAll(j.Dir)
	_, err := p.plan(j)
	return err
}

func (h *harness) job(t *testing.T, s scenario, topic string) job {
	t.Helper()
	h.runs++
	return job{
		Dir: t.TempDir(), Brokers: h.cluster.Brokers()[0], Topic: topic, Group: fmt.Sprintf("run%d", h.runs),
		Forebay: h.program,
		Ports:   realkafka.FreePorts(t, 6), scenario: s,
	}
}

func save(t *testing.T, r report) {
	t.Helper()
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	keep(t, "peers.json", string(text)+"\n")
	keep(t, "peers.md", r.markdown())
	keep(t, "peers.svg", r.svg())
}

// publish prints a table and saves it as NAME.md. Defer it to keep the partial table of a failed
// test.
func publish(t *testing.T, name, text string) {
	t.Helper()
	fmt.Println(text)
	keep(t, name+".md", text)
}

// keep writes a file among the results.
func keep(t *testing.T, name, text string) {
	t.Helper()
	dir := os.Getenv("FOREBAY_BENCH_OUT")
	if dir == "" {
		dir = "results"
	}
	if err := errors.Join(os.MkdirAll(dir, 0o755),
		os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)); err != nil {
		t.Error(err)
	}
}
