package whole

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"forebay/sinks/format/formattest"
)

// A pair is some work in a plain setting, and then in a demanding one.
type pair struct {
	name  string
	sides [2]point
}

func pairs(scale float64) []pair {
	random := scenario{records: int(scale * 500_000), size: 1024, partitions: 4, fill: letters}
	json := scenario{records: int(scale * 1_000_000), size: len(event), partitions: 4, fill: events}
	spread := json
	spread.records, spread.topics, spread.partitions = 3*json.records, 30, 1
	single := random
	single.records, single.partitions = 2*random.records, 1
	from := func(name string, plain point, change func(*point)) pair {
		p := pair{name, [2]point{plain, plain}}
		change(&p.sides[1])
		return p
	}
	return []pair{
		from("eight file sinks, 1 KiB", point{scenario: random}, func(p *point) { p.sinks = 8 }),
		from("eight file sinks, JSON", point{scenario: json}, func(p *point) { p.sinks = 8 }),
		from("30 sinks with a topic each", point{scenario: spread}, func(p *point) { p.byTopic = true }),
		from("1,000 partitions", point{scenario: single}, func(p *point) { p.partitions = 1000 }),
		from("three nodes, records of 20 MiB", point{scenario: random, forebay: forebay{nodes: 3}}, func(p *point) {
			p.records /= 2 // the giants bring as many bytes again
			p.giantEvery = giant/p.size + 1
		}),
	}
}

// TestPairs runs both sides of each pair in turns, with each of [harness.builds]. It takes the
// variables of [TestSpread], and runs three rounds by default.
func TestPairs(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures what many sinks, many partitions and large records cost; run it with `make bench ONLY=Pairs`")
	}
	only, err := regexp.Compile(os.Getenv("FOREBAY_BENCH_CURVES"))
	if err != nil {
		t.Fatal(err)
	}
	h := newHarness(t, fmt.Sprintf("message.max.bytes=%d", giant+1<<20))
	builds := h.builds(t)
	var table strings.Builder
	table.WriteString("| | version | plain: MiB/s | CPU s per GiB | demanding: MiB/s | CPU s per GiB | memory, MiB | CPU ratio |\n|---|---|---|---|---|---|---|---|\n")
	defer func() { publish(t, "pairs", table.String()) }()
	defer func() { table.WriteString(rawDiskCost(t)) }()
	for _, p := range pairs(setting(t, "FOREBAY_BENCH_SCALE", 1)) {
		if !only.MatchString(p.name) {
			continue
		}
		for i, sides := range h.runPair(t, p, builds) {
			plainRate, plainCPU := p.sides[0].medians(sides[0])
			rate, cpu := p.sides[1].medians(sides[1])
			peak := median(each(sides[1], func(f figures) float64 { return float64(f.Peak >> 20) }))
			fmt.Fprintf(&table, "| %s | %s | %.0f | %.1f | %.0f | %.1f | %.0f | %.2f |\n",
				p.name, builds[i].name, plainRate, plainCPU, rate, cpu, peak, cpu/plainCPU)
		}
	}
}

// rawDiskCost describes the least that each further file sink can cost.
func rawDiskCost(t *testing.T) string {
	t.Helper()
	var cost formattest.Cost
	var rate float64
	var err error
	dir := t.TempDir()
	cost.Add(func() { rate, err = rawDisk(dir) })
	must(t, err)
	return fmt.Sprintf("\nThe raw disk rate is %.0f MiB/s, at %.1f CPU s per GiB.\n", rate, cost.Processor.Seconds()*(1<<30)/diskBytes)
}

// medians returns MiB per second, and CPU seconds per GiB with the start.
func (s scenario) medians(rounds []figures) (rate, cpu float64) {
	gib := float64(s.bytes()) / (1 << 30)
	rate = median(each(rounds, func(f figures) float64 { return 1024 * gib / f.Seconds }))
	cpu = median(each(rounds, func(f figures) float64 { return (f.StartCPU + f.CPU) / gib }))
	return rate, cpu
}

// runPair returns the figures by build, side and round.
func (h *harness) runPair(t *testing.T, p pair, builds []build) [][2][]figures {
	t.Helper()
	var topics [2]string
	for i, side := range p.sides {
		if i > 0 && side.forebay != p.sides[0].forebay { // only the gateway differs
			topics[i] = topics[0]
			continue
		}
		topics[i] = h.fill(t, side.scenario)
		defer h.forget(t, side.names(topics[i])...)
	}
	all := make([][2][]figures, len(builds))
	for round := range int(setting(t, "FOREBAY_BENCH_ROUNDS", 3)) {
		for i, side := range p.sides {
			for turn := range builds {
				k := (turn + round) % len(builds) // the first warms the broker for the others
				b := builds[k]
				side.binary = b.path
				f, err := h.turn(t, side.scenario, side.forebay, topics[i])
				if err != nil || f.Lost+f.Repeated > 0 {
					t.Fatalf("%s, %s: %d lost, %d repeated: %v", p.name, b.name, f.Lost, f.Repeated, err)
				}
				t.Logf("%s, side %d, %s: %.2f CPU s in %.1f s", p.name, i, b.name, f.StartCPU+f.CPU, f.Seconds)
				all[k][i] = append(all[k][i], f)
			}
		}
	}
	return all
}
