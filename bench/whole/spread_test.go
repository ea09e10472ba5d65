package whole

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestSpread measures the CPU time per record while the same records are spread over more
// partitions, and over more topics that a pattern selects. A bare sarama consumer reads the same
// topics in turns with Forebay. These variables configure it:
//
//	FOREBAY_BENCH_SCALE   the share of 800,000 records of 1 KiB (default 1)
//	FOREBAY_BENCH_ROUNDS  the number of turns of each (default 5)
//	FOREBAY_BENCH_CURVES  a regular expression that selects lines by name (default all)
func TestSpread(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures what more partitions and topics cost, beside a bare consumer; run it with `make bench ONLY=Spread`")
	}
	only, err := regexp.Compile(os.Getenv("FOREBAY_BENCH_CURVES"))
	if err != nil {
		t.Fatal(err)
	}
	h := newHarness(t)
	records, rounds := int(800_000*setting(t, "FOREBAY_BENCH_SCALE", 1)), int(setting(t, "FOREBAY_BENCH_ROUNDS", 5))
	var table strings.Builder
	table.WriteString("| | Forebay, µs per record | sarama, µs per record | ratio | against the first of its kind | lost, repeated |\n|---|---|---|---|---|---|\n")
	defer func() {
		publish(t, "spread", fmt.Sprintf("\nCPU time for %d records of 1 KiB, medians of %d turns. Forebay writes its log and files. sarama throws all away.\n\n%s",
			records, rounds, table.String()))
	}()
	for _, kind := range [][]scenario{
		{{name: "1 partition", partitions: 1}, {name: "64 partitions", partitions: 64}, {name: "1,000 partitions", partitions: 1000}},
		{{name: "1 topic by pattern", partitions: 1, topics: 1}, {name: "500 topics by pattern", partitions: 1, topics: 500}},
	} {
		first := 0.0
		for _, s := range kind {
			if !only.MatchString(s.name) {
				continue
			}
			s.records, s.size, s.fill = records, 1024, letters
			ours, theirs, wrong := h.besideBare(t, s, rounds)
			if first == 0 {
				first = ours / theirs
			}
			fmt.Fprintf(&table, "| %s | %.2f | %.2f | %.2f | %+.0f %% | %d, %d |\n",
				s.name, ours, theirs, ours/theirs, 100*(ours/theirs/first-1), wrong.Lost, wrong.Repeated)
		}
	}
}

// besideBare returns the median CPU time per record of Forebay and of the bare consumer, in µs.
// It counts the whole process, because much of a large first response is handled before the clock
// starts. wrong sums up what Forebay lost and repeated.
func (h *harness) besideBare(t *testing.T, s scenario, rounds int) (ours, theirs float64, wrong figures) {
	t.Helper()
	topic := h.fill(t, s)
	defer h.forget(t, s.names(topic)...)
	var used [2][]float64
	for range rounds {
		for i, p := range []program{bare{}, forebay{}} {
			f, err := h.turn(t, s, p, topic)
			if err != nil {
				t.Fatalf("%s: %T: %v", s.name, p, err)
			}
			used[i] = append(used[i], (f.StartCPU+f.CPU)/float64(s.records)*1e6)
			wrong.Lost, wrong.Repeated = wrong.Lost+f.Lost, wrong.Repeated+f.Repeated
			t.Logf("%s: %T: %.2f CPU s in %.1f s, and %.2f CPU s before the first record", s.name, p, f.CPU, f.Seconds, f.StartCPU)
		}
	}
	if wrong.Lost+wrong.Repeated > 0 {
		t.Errorf("%s: %d records were lost and %d repeated", s.name, wrong.Lost, wrong.Repeated)
	}
	return median(used[1]), median(used[0]), wrong
}
