package whole

import (
	"encoding/xml"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/s2"
)

func TestCountTellsWhatIsLostAndRepeated(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a": "#0000000000 x\n{\"value\":\"#0000000002\"}\n#0000000000 x\n",
		"b": "#0000000003\n#00000000\n#0000000004", // half a line, and a foreign record
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	lost, repeated, err := count(filepath.Join(dir, "*"), 4)
	if lost != 1 || repeated != 3 || err != nil {
		t.Errorf("lost %d, repeated %d, %v; want 1, 3", lost, repeated, err)
	}
}

func TestValuesHoldTheirNumber(t *testing.T) {
	random := rand.NewChaCha8([32]byte{1})
	for _, s := range scenarios {
		var block []byte
		for number := range 500 {
			value := make([]byte, s.size)
			s.fill(value, random)
			putNumber(value, number*s.partitions)
			if got := numberIn(value); got != number*s.partitions || strings.ContainsRune(string(value), '\n') {
				t.Fatalf("%s: record %d says %d: %s", s.name, number*s.partitions, got, value)
			}
			block = append(block, value...)
		}
		t.Logf("%s: %d B, compresses %.1f times", s.name, s.size,
			float64(len(block))/float64(len(s2.Encode(nil, block))))
	}
}

func TestForebaysConfigurationsAreValid(t *testing.T) {
	program := buildProgram(t)
	for _, p := range peers {
		f, ours := p.program.(forebay)
		if !ours {
			continue
		}
		dir := t.TempDir()
		plan, err := f.plan(job{
			Dir: dir, Brokers: "127.0.0.1:1", Topic: "t", Group: "g",
			Ports: []int{1, 2, 3, 4, 5, 6}, scenario: scenarios[0],
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, cmd := range plan.commands {
			show := exec.CommandContext(t.Context(), program, "config", "show", "-c", cmd.Args[len(cmd.Args)-1])
			if out, err := show.CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", p.name, err, out)
			}
		}
	}
}

func TestStopEndsAllThatDoNotEndByThemselves(t *testing.T) {
	all, err := start([]*exec.Cmd{exec.Command("sleep", "60"), exec.Command("sleep", "60")}, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		_ = p.Signal(syscall.SIGSTOP) // a stopped process does not act on SIGTERM
	}
	all.stopWithin(time.Millisecond)
	if all.ended() == nil {
		t.Error("they are still there")
	}
}

func TestARunWaitsForTheNextBatch(t *testing.T) {
	j := job{Dir: t.TempDir(), Ports: []int{1, 2}, scenario: scenarios[0]}
	p, err := forebay{interval: time.Minute}.plan(j)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	// A full batch came early.
	w := watch{plan: p, begun: now.Add(-time.Hour), grown: now.Add(-time.Minute), size: 1}
	if w.finished() {
		t.Error("it is over before the last batch is due")
	}
	w.grown = now.Add(-time.Minute - standstill)
	if !w.finished() {
		t.Error("it waits for ever for what is lost")
	}
}

func TestMedian(t *testing.T) {
	for _, c := range []struct {
		all  []float64
		want float64
	}{{[]float64{3}, 3}, {[]float64{9, 1, 5}, 5}, {[]float64{4, 1, 2, 9}, 3}} {
		if got := median(c.all); got != c.want {
			t.Errorf("median of %v is %g, want %g", c.all, got, c.want)
		}
	}
}

// twoPeers is a report whose second peer is half as fast as the first in each round.
var twoPeers = report{CPUs: 2, Scenarios: []result{{
	Name: "1 KiB", Records: 1 << 20, Size: 1 << 10, Disk: []float64{400, 500, 900},
	Lines: []line{
		{Name: "Forebay", Durable: "synced", Rounds: []figures{
			{Seconds: 4, CPU: 5, StartCPU: 0.5, Peak: 100 << 20, Written: 2 << 30, Start: 1},
			{Seconds: 2, CPU: 5, StartCPU: 0.5, Peak: 120 << 20, Written: 2 << 30, Start: 1},
			{Seconds: 8, CPU: 5, StartCPU: 0.5, Peak: 110 << 20, Written: 2 << 30, Start: 1},
		}},
		{Name: "A & B", Durable: "never", Rounds: []figures{
			{Seconds: 8, CPU: 10, StartCPU: 2, Peak: 1 << 30, Written: 1 << 30, Start: 3},
			{Seconds: 4, CPU: 10, StartCPU: 2, Peak: 1 << 30, Written: 1 << 30, Start: 3, Lost: 7},
			{Seconds: 16, CPU: 10, StartCPU: 2, Peak: 1 << 30, Written: 1 << 30, Start: 3, Repeated: 2},
		}},
	},
}}}

func TestMarkdown(t *testing.T) {
	want := `
**1 KiB**: 1048576 records of 1024 B, 1.00 GiB; medians of 3 on 2 CPUs that the broker shares. The bare disk, 1 MiB appends with an fdatasync after each: 500 MiB/s (400 to 900).

| | records/s (lowest, highest) | MiB/s | Forebay's / its | CPU s per GiB (with start) | Forebay's / its | memory, MiB | written, per byte taken | start, s | lost, repeated | durable |
|---|---|---|---|---|---|---|---|---|---|---|
| Forebay | 262 k (131 k, 524 k) | 256 | 1.00 | 5.0 (5.5) | 1.00 | 110 | 2.00 | 1.0 | none | synced |
| A & B | 131 k (66 k, 262 k) | 128 | 2.00 | 10.0 (12.0) | 0.50 | 1024 | 1.00 | 3.0 | **7, 2** | never |
`
	if diff := cmp.Diff(want, twoPeers.markdown()); diff != "" {
		t.Error(diff)
	}
}

func TestPlotIsXML(t *testing.T) {
	d := xml.NewDecoder(strings.NewReader(twoPeers.svg()))
	bars := 0
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if e, ok := token.(xml.StartElement); ok && e.Name.Local == "rect" {
			bars++
		}
	}
	if bars != 3 { // two bars and the background
		t.Errorf("%d rectangles, want 3", bars)
	}
}
