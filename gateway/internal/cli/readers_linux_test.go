package cli

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var manyParked = flag.Int("parked", 0, "have TestMemoryOfTwelveReaders park so many records, a multiple of 50000")

// TestMemoryOfTwelveReaders measures the cost of long lists. One reader is the command.
func TestMemoryOfTwelveReaders(t *testing.T) {
	if *manyParked == 0 {
		t.Skip("a measurement: give -parked")
	}
	d := newHarness(t)
	d.configure(fmt.Sprintf("[sinks.s]\nrefused = \"park\"\n[sinks.s.file]\ndir = %q\n[sinks.s.mapping]\nvalue = 'string(int(value))'\n", d.path("out")))
	change(t, d.path("forebay.toml"), func(text []byte) []byte { return regexp.MustCompile(`maxRate = \d+`).ReplaceAll(text, nil) })
	gateway := d.process(nil, io.Discard)
	d.awaitReady()
	const round = 50_000
	for done := round; done <= *manyParked; done += round {
		records := make([]*kgo.Record, round)
		for i := range records {
			records[i] = &kgo.Record{Topic: "clicks", Value: fmt.Appendf(nil, "no number %d", done+i)}
		}
		if err := d.cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		d.await("the records to be parked", func() bool {
			s, err := d.client.Status(t.Context())
			return err == nil && s.Lanes[0].Sinks[0].Parked == int64(done)
		})
	}
	pid := gateway.PID()
	// This resets the peak.
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0); err != nil {
		t.Fatal(err)
	}
	before, began := peakMiB(pid), time.Now()
	var readers sync.WaitGroup
	for range 11 {
		readers.Go(func() {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+d.address+"/api/v1/parked", nil)
			answer, err := http.DefaultClient.Do(request)
			if err == nil {
				defer answer.Body.Close()
				_, err = io.Copy(io.Discard, answer.Body)
			}
			if err != nil || answer.StatusCode != http.StatusOK {
				t.Errorf("%v, %v", answer, err)
			}
		})
	}
	command := exec.CommandContext(t.Context(), "forebay", "parked", "list", "--addr", d.address)
	out := &lineCounter{of: command}
	command.Stdout = out
	if err := command.Run(); err != nil || out.lines != *manyParked+1 {
		t.Errorf("%d lines: %v", out.lines, err)
	}
	t.Logf("the command: %d MiB at most", out.peak)
	readers.Wait()
	t.Logf("the node: %d MiB before, %d MiB at most, in %s", before, peakMiB(pid), time.Since(began))
}

// lineCounter counts what a command prints, and looks at its memory meanwhile.
type lineCounter struct {
	of          *exec.Cmd
	lines, peak int
}

func (c *lineCounter) Write(p []byte) (int, error) {
	c.lines += bytes.Count(p, []byte("\n"))
	c.peak = max(c.peak, peakMiB(c.of.Process.Pid))
	return len(p), nil
}

var peakLine = regexp.MustCompile(`VmHWM:\s*(\d+)`)

// peakMiB is a process's peak resident memory, 0 once it has ended.
func peakMiB(pid int) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	found := peakLine.FindSubmatch(status)
	if found == nil {
		return 0
	}
	kib, _ := strconv.Atoi(string(found[1]))
	return kib >> 10
}
