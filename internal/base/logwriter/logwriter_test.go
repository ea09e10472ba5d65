package logwriter

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// reader reads the log. It takes nothing while it is held.
type reader struct {
	mu   sync.Mutex
	text bytes.Buffer
	err  error
	held chan struct{} // close it to release the reader; nil never holds it
	slow time.Duration
}

func (r *reader) Write(p []byte) (int, error) {
	if r.held != nil {
		<-r.held
	}
	time.Sleep(r.slow)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return 0, r.err
	}
	return r.text.Write(p)
}

func (r *reader) lines() []string {
	return strings.Split(strings.TrimSuffix(r.text.String(), "\n"), "\n")
}

func missing(n uint64) []byte { return fmt.Appendf(nil, "%d missing\n", n) }

// Nothing is dropped while somebody reads, not even the lines right before Close. Time is virtual,
// because Close would mistake a stalled goroutine for a hanging reader.
func TestNothingIsLeftOutWhileSomebodyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r reader
		w := New(&r, missing)
		var writers sync.WaitGroup
		const each = 2000
		for who := range 4 {
			writers.Go(func() {
				for i := range each {
					fmt.Fprintf(w, "%d %d\n", who, i)
				}
			})
		}
		writers.Wait()
		w.Close()
		next := [4]int{}
		for _, line := range r.lines() {
			var who, i int
			if _, err := fmt.Sscanf(line, "%d %d", &who, &i); err != nil || i != next[who] {
				t.Fatalf("line %q, where %d was to come: %v", line, next[who], err)
			}
			next[who]++
		}
		if next != [4]int{each, each, each, each} || w.LeftOut() != 0 {
			t.Errorf("%v lines came, %d were left out", next, w.LeftOut())
		}
	})
}

// A hanging reader blocks nobody. It costs lines, and their number appears in their place.
func TestAReaderThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{held: make(chan struct{})}
		w := New(r, missing)
		long := strings.Repeat("x", 1000)
		began, lines := time.Now(), 0
		for ; w.LeftOut() < 10; lines++ {
			fmt.Fprintf(w, "%06d %s\n", lines, long)
			if lines == 0 {
				synctest.Wait() // the first line has reached the reader
			}
		}
		fmt.Fprintln(w, "short, and yet behind them")
		if took := time.Since(began); took > 0 {
			t.Errorf("it took %s to log", took)
		}
		if held := lines * 1008; held < room || held > room+20*1008 {
			t.Errorf("%d lines were taken", lines)
		}
		close(r.held)
		synctest.Wait()
		fmt.Fprintln(w, "it moves again")
		w.Close()
		got := r.lines()
		if want := []string{"11 missing", "it moves again"}; len(got) != lines-10+2 ||
			got[len(got)-2] != want[0] || got[len(got)-1] != want[1] {
			t.Errorf("%d lines, and the last ones %.40q", len(got), got[max(0, len(got)-3):])
		}
		if w.LeftOut() != 11 {
			t.Errorf("%d were left out", w.LeftOut())
		}
	})
}

// Close waits for a reader that makes progress, but not for one that hangs.
func TestTheEndWaitsWhileTheLogMoves(t *testing.T) {
	for name, c := range map[string]struct {
		slow  time.Duration
		lines int
		took  time.Duration
		came  int
	}{
		"slow":      {stillTimeout / 2, 6, 6 * stillTimeout / 2, 6},
		"very slow": {stillTimeout / 2, 1000, closeTimeout, 9},
		"hung":      {time.Hour, 3, stillTimeout, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &reader{slow: c.slow}
				w := New(r, missing)
				for i := range c.lines {
					fmt.Fprintln(w, i)
				}
				began := time.Now()
				w.Close()
				took := time.Since(began)
				r.mu.Lock()
				came := strings.Count(r.text.String(), "\n")
				r.mu.Unlock()
				defer func() { <-w.done }()
				if took != c.took || came < c.came {
					t.Errorf("took %s, want %s; %d lines came, want %d", took, c.took, came, c.came)
				}
			})
		})
	}
}

// A failing destination is retried with each line. It gets the count once it works again.
func TestAReaderThatIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{err: errors.New("broken pipe")}
		w := New(r, missing)
		fmt.Fprintln(w, "a\nb")
		synctest.Wait()
		fmt.Fprintln(w, "c")
		synctest.Wait()
		r.mu.Lock()
		r.err = nil
		r.mu.Unlock()
		fmt.Fprintln(w, "d")
		w.Close()
		if got := r.text.String(); got != "d\n3 missing\n" || w.LeftOut() != 3 {
			t.Errorf("%d were left out; it got %q", w.LeftOut(), got)
		}
		fmt.Fprintln(w, "e") // as a leftover goroutine might
		if w.LeftOut() != 4 {
			t.Errorf("%d were left out", w.LeftOut())
		}
	})
}
