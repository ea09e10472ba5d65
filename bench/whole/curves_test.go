package whole

import (
	"fmt"
	"math"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// largest is the largest record of a curve, in bytes.
const largest = 15_000_000

// A curve is Forebay's cost as one parameter grows.
type curve struct {
	what   string
	points []point
}

// A point is one run, with the parameter set to at.
type point struct {
	at float64
	scenario
	forebay
}

// curves returns all curves. scale multiplies the number of records.
func curves(scale float64) []curve {
	const gib = 1 << 20 // records of 1 KiB
	along := func(what string, change func(p *point), at ...float64) curve {
		c := curve{what: what}
		for _, x := range at {
			p := point{at: x, scenario: scenario{records: gib / 2, size: 1024, partitions: 4, fill: letters}}
			change(&p)
			p.name = fmt.Sprintf("%s: %g", what, x)
			p.records = max(1, int(float64(p.records)*scale))
			c.points = append(c.points, p)
		}
		return c
	}
	sized := func(p *point, size float64) { p.size, p.records = int(size), int(min(gib/2*1024/size, 5e6)) }
	return []curve{
		along("backlog in Kafka, GiB", func(p *point) { p.records = int(p.at / scale * gib) }, scale, 5*scale, 20*scale),
		along("partitions", func(p *point) { p.partitions = int(p.at) }, 1, 10, 100, 1000),
		along("sinks on one log", func(p *point) { p.sinks = int(p.at) }, 1, 2, 4, 8),
		along("bytes of a record", func(p *point) { sized(p, p.at) }, numberDigits+1, 100, 1000, 10_000,
			100_000, 1_000_000, largest),
		along("bytes of a record, three nodes", func(p *point) { sized(p, p.at); p.nodes = 3 }, 1000,
			1_000_000, largest),
		along("node.memory in MiB, three nodes, records of 15 MB",
			func(p *point) { sized(p, largest); p.memory, p.nodes = int(p.at), 3 }, 256, 512, 1024),
		along("seconds of an interval",
			func(p *point) { p.interval = time.Duration(p.at * float64(time.Second)) }, 0.1, 1, 10, 60),
	}
}

// TestCurves drains topics that differ in one parameter. FOREBAY_BENCH_SCALE works as for
// TestPeers. FOREBAY_BENCH_CURVES is a regular expression that selects curves by name (default
// all).
func TestCurves(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures what Forebay costs with more partitions, sinks and so on; run it with `make bench`")
	}
	only, err := regexp.Compile(os.Getenv("FOREBAY_BENCH_CURVES"))
	if err != nil {
		t.Fatal(err)
	}
	h := newHarness(t, fmt.Sprintf("message.max.bytes=%d", largest+1<<20))
	var table strings.Builder
	table.WriteString("| | | records/s | MiB/s | CPU s | its slope | CPU s per GiB | µs per record | memory, MiB | lost, repeated |\n|---|---|---|---|---|---|---|---|---|---|\n")
	scale := setting(t, "FOREBAY_BENCH_SCALE", 1)
	defer func() {
		publish(t, "curves", fmt.Sprintf("\nForebay by itself on a machine that the broker shares, one run each (SCALE=%g). Records/s are up to the last one in its file: a long interval is part of it. "+
			"The slope is that of the CPU time against the line above: 1 is linear.\n\n%s", scale, table.String()))
	}()
	for _, c := range curves(scale) {
		if !only.MatchString(c.what) {
			continue
		}
		var x, cpu float64
		for _, p := range c.points {
			topic := h.fill(t, p.scenario)
			f, err := h.turn(t, p.scenario, p.forebay, topic)
			h.forget(t, topic)
			if err != nil {
				t.Errorf("%s: %v", p.name, err)
				continue
			}
			r := result{Records: p.records, Size: p.size}
			used, slope := f.StartCPU+f.CPU, ""
			if x > 0 {
				slope = fmt.Sprintf("%.2f", math.Log(used/cpu)/math.Log(p.at/x))
			}
			x, cpu = p.at, used
			fmt.Fprintf(&table, "| %s | %g | %s | %.0f | %.1f | %s | %.1f | %.1f | %d | %d, %d |\n", c.what,
				p.at, thousands(r.rate(f)), r.gib()*1024/f.Seconds,
				used, slope, used/r.gib(), used/float64(r.Records)*1e6, f.Peak>>20, f.Lost, f.Repeated)
			t.Logf("%s: %.0f records/s, %.1f CPU s, %d MiB", p.name, r.rate(f), used, f.Peak>>20)
		}
	}
}
