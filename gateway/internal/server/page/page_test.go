package page_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
)

// running runs the page of a node in virtual time, until the test ends.
func running(t *testing.T, n *pagetest.Node) admin.WebPage {
	t.Helper()
	_, stop := n.Start(admin.Tokens{})
	t.Cleanup(stop)
	return n.Page()
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// shape writes a timeline as its runs of equal values. A hole is "-".
func shape(line []*float32) string {
	var runs []string
	for _, v := range line {
		text := "-"
		if v != nil {
			text = fmt.Sprint(math.Round(float64(*v)*100) / 100)
		}
		runs = append(runs, text)
	}
	return strings.Join(slices.Compact(runs), " ")
}

func TestHistoryComesFromTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := running(t, pagetest.Since(30*time.Hour))
		pass(10 * time.Second)
		for span, points := range map[time.Duration]int{5 * time.Minute: 300, time.Hour: 720, 24 * time.Hour: 720} {
			got := p.History(span, "files")
			for name, want := range map[string]string{"input": "300", "scheduling": "0.1", "processing": "0.3", "total": "0.4", "output": "300", "lag": "- 15", "limit": "-"} {
				line := got.Timelines[name].Mean
				if len(line) != points {
					t.Fatalf("%s of %s has %d points, want %d", name, span, len(line), points)
				}
				// The newest step has only begun, and the one before may lack its deliveries.
				if got := strings.TrimSuffix(shape(line), " -"); (got != want && name != "output") || (name == "output" && shape(line[:points-8]) != want) {
					t.Errorf("%s of %s is %q, want %q", name, span, got, want)
				}
			}
		}
	})
}

func TestWhatIsNotKnownIsAHole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(time.Hour)
		n.Lanes[1].First = 361 // this lane has deleted its first half hour
		var leaderless atomic.Bool
		n.Change = func(s *api.Status) {
			if leaderless.Load() {
				s.Lanes[2].Leader = ""
			}
		}
		p := running(t, n)
		for _, away := range []bool{false, true, false} {
			leaderless.Store(away)
			pass(time.Minute)
		}
		got := p.History(time.Hour, "").Timelines
		if got, want := shape(got["input"].Mean), "- 300 -"; got != want {
			t.Errorf("the input rate is %q, want %q: a sum without one lane is no sum", got, want)
		}
		if got, want := shape(got["lag"].Mean), "- 15 - 15 -"; got != want {
			t.Errorf("the lag is %q, want %q", got, want)
		}
		if got := shape(p.History(time.Hour, "unknown").Timelines["total"].Mean); got != "-" {
			t.Errorf("a sink that does not exist has the delays %q", got)
		}
	})
}

func TestViewersShareOneSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(time.Minute)
		p := running(t, n)
		ctx, cancel := context.WithTimeout(t.Context(), 20500*time.Millisecond)
		defer cancel()
		var viewers sync.WaitGroup
		for range 50 {
			viewers.Go(func() {
				updates := 0
				for number, _, err := p.Next(ctx, 0); err == nil; number, _, err = p.Next(ctx, number) {
					updates++
				}
				if updates != 21 {
					t.Errorf("a viewer got %d updates, want one at once and one a second", updates)
				}
			})
		}
		viewers.Wait()
		if got := n.Surveys.Load(); got != 21 {
			t.Errorf("50 viewers cost %d samples in 20 s, want 21", got)
		}
		pass(10 * time.Second)
		n.Surveys.Store(0)
		pass(time.Minute)
		if got := n.Surveys.Load(); got != 12 {
			t.Errorf("%d samples in a minute without viewers, want 12", got)
		}
	})
}

func TestFiveThousandPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(time.Minute)
		n.Partitions = 5000
		n.Change = func(s *api.Status) { s.Lanes[1].Partitions[2].State = "outOfRange" }
		p := running(t, n)
		_, text, err := p.Next(t.Context(), 0)
		var u api.Update
		if err != nil || json.Unmarshal(text, &u) != nil || len(text) > 4096 {
			t.Fatalf("an update of %d bytes: %v", len(text), err)
		}
		if diff := cmp.Diff(api.TopicSum{Partitions: 5000, Troubled: 1, Waiting: 1, Lag: 4999 * 2500}, u.Total); diff != "" {
			t.Error(diff)
		}
		if got := u.SinkRates["files"]; math.Abs(got-300) > 1 {
			t.Errorf("the sink takes %v records a second, want 300", got)
		}
		for _, c := range []struct {
			words                       string
			skip, first, rows, matching int
		}{
			{"", 0, 7, 100, 5000},
			{"", 1, 1000, 100, 5000},
			{"", 4990, 990, 10, 5000},
			{"CLICK 42", 0, 42, 1, 1},
			{"range", 0, 7, 1, 1},
		} {
			got, err := p.Partitions(t.Context(), api.RowQuery{Match: c.words, Skip: c.skip})
			if err != nil || len(got.Rows) != c.rows || got.Matching != c.matching || int(got.Rows[0].Partition.Partition) != c.first {
				t.Errorf("%+v: %d rows of %d, %v: %v", c, len(got.Rows), got.Matching, got.Rows[:min(1, len(got.Rows))], err)
			}
		}
	})
}

func TestPagesOfBatchesHaveEachOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(40 * pagetest.Interval)
		n.Lanes[0].Behind, n.Lanes[2].Behind = 30, 7
		p := running(t, n)
		seen := map[string]bool{}
		for active, want := range map[bool]int{true: 37, false: 83} {
			var all []api.Batch
			for from := []uint64(nil); ; {
				rows := p.Batches(active, from)
				all, from = append(all, rows.Batches...), nil
				if rows.Next == "" {
					break
				}
				for word := range strings.SplitSeq(rows.Next, ".") {
					seq, _ := strconv.ParseUint(word, 10, 64)
					from = append(from, seq)
				}
			}
			if !active {
				slices.Reverse(all)
			}
			if len(all) != want || !slices.IsSortedFunc(all, func(a, b api.Batch) int { return a.CutAt.Compare(b.CutAt) }) {
				t.Errorf("active %t: %d batches, want %d in the order of their cuts", active, len(all), want)
			}
			for _, b := range all {
				if seen[b.ID] || (b.Sinks[0].State == "waiting") != active {
					t.Errorf("active %t: %+v is misplaced", active, b)
				}
				seen[b.ID] = true
			}
		}
	})
}

func TestARebuiltLogCountsNoDeliveryTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(time.Hour)
		var behind atomic.Uint64
		n.Change = func(*api.Status) { n.Lanes[0].Behind = behind.Load() }
		p := running(t, n)
		for _, batches := range []uint64{0, 40, 0} {
			behind.Store(batches)
			pass(10 * time.Second)
		}
		if got := shape(p.History(5*time.Minute, "files").Timelines["output"].Mean[:280]); got != "300" {
			t.Errorf("the output rate is %q, want 300", got)
		}
	})
}

func TestTotalDelayIncludesASinkThatIsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(time.Hour)
		n.Change = func(s *api.Status) {
			s.Lanes[0].Sinks = append(s.Lanes[0].Sinks, api.Sink{Name: "stuck", BehindSeconds: 71})
		}
		p := running(t, n)
		pass(time.Minute)
		for sink, want := range map[string]string{"": "0.4 71", "stuck": "71", "files": "0.4"} {
			if got := strings.Trim(shape(p.History(5*time.Minute, sink).Timelines["total"].Mean), " -"); got != want {
				t.Errorf("the total delay of %q is %q, want %q", sink, got, want)
			}
		}
	})
}

func TestTheBacklogOfANewSinkIsNoDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(time.Hour)
		var added atomic.Bool
		n.Change = func(s *api.Status) {
			if added.Load() {
				s.Lanes[0].Sinks = append(s.Lanes[0].Sinks, api.Sink{Name: "new", BehindSeconds: 3600})
			}
		}
		p := running(t, n)
		pass(time.Minute)
		added.Store(true)
		pass(15 * time.Second)
		lines := p.History(5*time.Minute, "").Timelines
		for name, want := range map[string]string{"total": "0.4 5 10", "behind": "0 3600"} {
			if got := strings.Trim(shape(lines[name].Max), " -"); got != want {
				t.Errorf("the timeline %s is %q, want %q", name, got, want)
			}
		}
	})
}
