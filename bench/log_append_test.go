package bench

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tidwall/wal"

	"forebay/internal/base/system"
	forebay "forebay/wal"
)

const (
	// appendRounds is the number of turns per appender and size.
	appendRounds = 7
	// appendSlice is about how much one turn writes, in bytes.
	appendSlice = 48 << 20
)

// An appender makes a group of equal entries durable with one sync.
type appender struct {
	name  string
	store func(count int) error
	close func() error
}

// TestLogAppend compares the log's cost with that of its library and of a bare file. With n
// entries outstanding, n wait when a sync ends. Raft then stores those n as the next group.
func TestLogAppend(t *testing.T) {
	forFigures(t)
	var table strings.Builder
	table.WriteString("| entry, outstanding | file | library | log | log/library | CPU s/GiB: file | library | log | log/library |\n|---|---|---|---|---|---|---|---|---|\n")
	var rates, costs []float64
	for _, size := range [...]int{64 << 10, 256 << 10, 1 << 20} {
		for _, outstanding := range [...]int{1, 8, 32} {
			turns := takeTurns(t, size, outstanding)
			rate, cost := ratio(turns[2], turns[1], measurement.rate), ratio(turns[2], turns[1], measurement.cpuPerGiB)
			rates, costs = append(rates, rate), append(costs, cost)
			fmt.Fprintf(&table, "| %d KiB, %d |", size>>10, outstanding)
			for _, w := range turns {
				fmt.Fprintf(&table, " %.0f |", medianOf(w, measurement.rate))
			}
			fmt.Fprintf(&table, " %.2f |", rate)
			for _, w := range turns {
				fmt.Fprintf(&table, " %.2f |", medianOf(w, measurement.cpuPerGiB))
			}
			fmt.Fprintf(&table, " %.2f |\n", cost)
		}
	}
	fmt.Printf("\nAppend and sync, MiB/s, medians of %d turns; ratios are medians over turns taken one after the other.\n\n%s\nOver all nine: log/library %.2f in rate, %.2f in CPU.\n",
		appendRounds, table.String(), median(rates), median(costs))
}

// takeTurns measures file, library and log in turn.
func takeTurns(t *testing.T, size, outstanding int) [3][]measurement {
	t.Helper()
	dir := t.TempDir()
	data := noise(size)
	appenders := [3]appender{
		fileAppender(t, dir, data), libraryAppender(t, dir, data),
		logAppender(t, dir, data, outstanding),
	}
	groups := max(appendSlice/(size*outstanding), 2)
	var turns [3][]measurement
	for round := range appendRounds + 1 {
		for i := range appenders {
			w := &appenders[(i+round)%len(appenders)]
			s := measure(t, func() (int64, error) {
				for range groups {
					if err := w.store(outstanding); err != nil {
						return 0, fmt.Errorf("%s: %w", w.name, err)
					}
				}
				return int64(groups * outstanding * size), nil
			})
			if round > 0 { // the first round warms up
				turns[(i+round)%len(appenders)] = append(turns[(i+round)%len(appenders)], s)
			}
		}
	}
	for _, w := range appenders {
		if err := w.close(); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	return turns
}

func fileAppender(t *testing.T, dir string, data []byte) appender {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, "raw"))
	if err != nil {
		t.Fatal(err)
	}
	return appender{"file", func(count int) error {
		for range count {
			if _, err := f.Write(data); err != nil {
				return err
			}
		}
		return system.SyncData(f)
	}, f.Close}
}

// libraryAppender is tidwall/wal with the log's settings. The library syncs each segment that it
// ends, and the appender syncs after each group.
func libraryAppender(t *testing.T, dir string, data []byte) appender {
	t.Helper()
	w, err := wal.Open(filepath.Join(dir, "library"), &wal.Options{
		NoSync: true, SegmentSize: forebay.DefaultSegmentSize, SegmentCacheSize: 1, NoCopy: true, AllowEmpty: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	var batch wal.Batch
	next := uint64(1)
	return appender{"library", func(count int) error {
		for range count {
			batch.Write(next, data)
			next++
		}
		if err := w.WriteBatch(&batch); err != nil {
			return err
		}
		return w.Sync()
	}, w.Close}
}

func logAppender(t *testing.T, dir string, data []byte, most int) appender {
	t.Helper()
	l := openLog(t, forebay.Config{Dir: filepath.Join(dir, "log")})
	next := uint64(1)
	group := make([]*raft.Log, most)
	for i := range group {
		group[i] = &raft.Log{Term: 1, Type: raft.LogCommand, Data: data}
	}
	return appender{"log", func(count int) error {
		for i := range count {
			group[i].Index = next
			next++
		}
		return l.StoreLogs(group[:count])
	}, l.Close}
}

func openLog(t *testing.T, cfg forebay.Config) *forebay.Log {
	t.Helper()
	cfg.Logger = slog.New(slog.DiscardHandler)
	l, err := forebay.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// measurement is what one turn took.
type measurement struct {
	bytes int64
	wall  time.Duration
	cpu   time.Duration
}

// rate returns MiB/s.
func (s measurement) rate() float64 { return float64(s.bytes) / (1 << 20) / s.wall.Seconds() }

// cpuPerGiB returns the user and system seconds of all cores per GiB.
func (s measurement) cpuPerGiB() float64 { return s.cpu.Seconds() / (float64(s.bytes) / (1 << 30)) }

func measure(t *testing.T, work func() (bytes int64, err error)) measurement {
	t.Helper()
	cpu, start := cpuTime(t), time.Now()
	bytes, err := work()
	if err != nil {
		t.Fatal(err)
	}
	return measurement{bytes, time.Since(start), cpuTime(t) - cpu}
}

// cpuTime returns the CPU time that this process has used so far.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func medianOf(turns []measurement, figure func(measurement) float64) float64 {
	var all []float64
	for _, s := range turns {
		all = append(all, figure(s))
	}
	return median(all)
}

// ratio returns the median, over the turns, of a's figure divided by b's.
func ratio(a, b []measurement, figure func(measurement) float64) float64 {
	var all []float64
	for i := range min(len(a), len(b)) {
		all = append(all, figure(a[i])/figure(b[i]))
	}
	slices.Sort(all)
	return median(all)
}

// forFigures skips a slow measurement unless FOREBAY_BENCH is set.
func forFigures(t *testing.T) {
	t.Helper()
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures for minutes; run it with `make bench NAME=log`")
	}
}
