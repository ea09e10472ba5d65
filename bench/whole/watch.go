package whole

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// figures are the measurements of one run.
type figures struct {
	Start    float64 `json:"start_s"`   // from process start to clock start
	Seconds  float64 `json:"seconds"`   // on the clock
	StartCPU float64 `json:"start_cpu"` // seconds before the clock started
	CPU      float64 `json:"cpu"`       // seconds on the clock
	Peak     int64   `json:"peak_rss"`  // bytes
	Written  int64   `json:"written"`   // bytes to disk
	Lost     int     `json:"lost"`      // records
	Repeated int     `json:"repeated"`  // surplus records
}

const (
	// sentFirst is how many bytes the broker has sent when the clock starts. It is more than
	// joining a group takes, and less than the first answer with records.
	sentFirst = 512 << 10
	// standstill ends a run whose end cannot be seen from the files' size. The files must not grow
	// for this long, beyond the batch interval.
	standstill = 10 * time.Second
	// pollInterval is how often files and processes are checked.
	pollInterval = 20 * time.Millisecond
	// runTimeout is how long a run may take.
	runTimeout = 20 * time.Minute
)

// run starts the plan's processes and waits until the files hold all records. It then stops the
// processes and counts the records.
func (p *plan) run(ctx context.Context, j job, broker int) (figures, error) {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	before, err := procField(broker, "io", "wchar:")
	if err != nil {
		return figures{}, err
	}
	started := time.Now()
	all, err := start(p.commands, j.Dir)
	defer all.stop()
	if err != nil {
		return figures{}, err
	}
	w := watch{plan: p, dir: j.Dir, broker: broker, sent: before + sentFirst, all: all}
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for !w.finished() {
		select {
		case <-ctx.Done():
			return figures{}, fmt.Errorf("%w, with %d bytes in the files; the first process says:\n%s",
				ctx.Err(), w.size, all[0].said())
		case <-poll.C:
		}
		if err := w.look(); err != nil {
			return figures{}, err
		}
	}
	all.stop()
	f := figures{
		Start: w.begun.Sub(started).Seconds(), Seconds: w.grown.Sub(w.begun).Seconds(),
		StartCPU: w.first.cpu, CPU: w.last.cpu - w.first.cpu, Peak: w.last.peak, Written: w.last.written,
	}
	if p.discards {
		return f, nil
	}
	for _, pattern := range p.files {
		lost, repeated, err := count(filepath.Join(j.Dir, pattern), j.records)
		if err != nil {
			return f, err
		}
		f.Lost, f.Repeated = f.Lost+lost, f.Repeated+repeated
	}
	return f, nil
}

// watch holds the observations of a run.
type watch struct {
	*plan
	dir    string
	broker int
	sent   int64 // the broker's byte count at which the clock starts
	all    processes

	begun, grown time.Time // when the clock started, and when the files last grew
	first, last  usage     // the usage at those two times
	size         int64     // of the files
}

func (w *watch) look() error {
	if err := w.all.ended(); err != nil {
		return err
	}
	now := time.Now()
	used, err := w.all.usage()
	if err != nil {
		return err
	}
	if w.begun.IsZero() {
		sent, err := procField(w.broker, "io", "wchar:")
		if err != nil {
			return err
		}
		if sent >= w.sent {
			w.begun, w.first = now, used
		}
	}
	size, err := sizeOf(w.dir, w.files)
	if err != nil {
		return err
	}
	if size > w.size {
		w.size, w.grown, w.last = size, now, used
	}
	return nil
}

// finished reports whether the files have the expected size, or have stopped growing. In the
// second case, records were lost or repeated, or the size was unknown.
func (w *watch) finished() bool {
	return w.size > 0 && !w.begun.IsZero() && (w.size == w.bytes || time.Since(w.grown) > w.interval+standstill)
}

func sizeOf(dir string, patterns []string) (int64, error) {
	var sum int64
	for _, pattern := range patterns {
		names, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			return 0, err
		}
		for _, name := range names {
			info, err := os.Stat(name)
			if err != nil {
				return 0, err
			}
			sum += info.Size()
		}
	}
	return sum, nil
}
