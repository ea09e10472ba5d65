package bench

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	// clusterRounds is the number of turns per cluster.
	clusterRounds = 5
	// clusterSlice is how many bytes one turn appends, over all lanes.
	clusterSlice = 192 << 20
	// inFlight bounds the bytes that a lane has proposed and not yet committed.
	inFlight = 2 << 20
)

// A cluster is three nodes on this machine with several groups. All blocks have one size.
type cluster interface {
	// propose appends a lane's next block. It calls done once the block is synced on two disks.
	propose(lane int, done func(error)) error
	// prepare makes count blocks for each lane. It is not measured.
	prepare(count int)
	close()
}

// TestCluster measures three nodes in one process, each with its own synced log. It compares our
// lanes with bare hashicorp/raft over tidwall/wal, which gives none of our guarantees.
func TestCluster(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures for minutes; run it with `make bench NAME=cluster`")
	}
	var table strings.Builder
	table.WriteString("| lanes, block | bare | ours | ours/bare | CPU s/GiB: bare | ours | ours/bare | ms at half load, p50, p99: bare | ours |\n|---|---|---|---|---|---|---|---|---|\n")
	var rates []float64
	for _, lanes := range []int{1, 2, 3} {
		for _, size := range []int{64 << 10, 256 << 10} {
			bare, ours := newBare(t, lanes, size), newOurs(t, lanes, size)
			var turns [2][]measurement
			for round := range clusterRounds + 1 {
				for i, c := range []cluster{bare, ours} {
					s := fill(t, c, lanes, size)
					if round > 0 { // the first round warms up
						turns[i] = append(turns[i], s)
					}
				}
			}
			r := ratio(turns[1], turns[0], measurement.rate)
			rates = append(rates, r)
			half := min(medianOf(turns[0], measurement.rate), medianOf(turns[1], measurement.rate)) / 2
			theirs, own := latency(t, bare, lanes, size, half), latency(t, ours, lanes, size, half)
			fmt.Fprintf(&table, "| %d, %d KiB | %.0f | %.0f | %.2f | %.2f | %.2f | %.2f | %s | %s |\n", lanes, size>>10,
				medianOf(turns[0], measurement.rate), medianOf(turns[1], measurement.rate), r,
				medianOf(turns[0], measurement.cpuPerGiB), medianOf(turns[1],
					measurement.cpuPerGiB), ratio(turns[1], turns[0], measurement.cpuPerGiB), theirs, own)
			bare.close()
			ours.close()
		}
	}
	fmt.Printf("\nThree nodes on one machine, MiB/s taken in (three times that is written), medians of %d turns.\n\n%s\nOver all: ours/bare %.2f.\n", clusterRounds, table.String(), median(rates))
}

// fill appends clusterSlice bytes as fast as possible, with inFlight bytes in flight per lane.
func fill(t *testing.T, c cluster, lanes, size int) measurement {
	t.Helper()
	count := clusterSlice / size / lanes
	c.prepare(count)
	return measure(t, func() (int64, error) {
		errs := make(chan error, lanes)
		for lane := range lanes {
			go func() { errs <- pump(c, lane, count, max(1, inFlight/size)) }()
		}
		for range lanes {
			if err := <-errs; err != nil {
				return 0, err
			}
		}
		return int64(count * lanes * size), nil
	})
}

// pump appends count blocks to a lane, at most window at a time.
func pump(c cluster, lane, count, window int) error {
	slots, results := make(chan struct{}, window), make(chan error, count)
	for range count {
		slots <- struct{}{}
		if err := c.propose(lane, func(err error) { <-slots; results <- err }); err != nil {
			return err
		}
	}
	for range count {
		if err := <-results; err != nil {
			return err
		}
	}
	return nil
}

// latency appends at a rate in MiB/s for some seconds, in an open loop. It returns the median and
// the 99th percentile of the time from a block's due time to its commit.
func latency(t *testing.T, c cluster, lanes, size int, rate float64) string {
	t.Helper()
	const lasts = 3 * time.Second
	every := time.Duration(float64(size) / (rate * (1 << 20)) * float64(time.Second))
	count := int(lasts / every)
	c.prepare(count/lanes + 1)
	took := make(chan time.Duration, count)
	start := time.Now()
	for i := range count {
		due := start.Add(time.Duration(i) * every)
		time.Sleep(time.Until(due))
		err := c.propose(i%lanes, func(err error) {
			if err != nil {
				t.Error(err)
			}
			took <- time.Since(due)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	all := make([]time.Duration, count)
	for i := range all {
		all[i] = <-took
	}
	slices.Sort(all)
	ms := func(d time.Duration) string { return strconv.FormatFloat(d.Seconds()*1000, 'f', 1, 64) }
	return ms(all[count/2]) + ", " + ms(all[count*99/100])
}
