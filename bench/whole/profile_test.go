package whole

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
)

// profileSeconds is the length of a profile. It outlasts the intake, and an idle gateway adds
// nothing.
const profileSeconds = 45

// TestProfile splits the gateway's CPU time by stage, while it drains each scenario's topic.
func TestProfile(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: takes a profile of the gateway with each of the peers' topics; run it with `make bench`")
	}
	h := newHarness(t)
	var tables strings.Builder
	defer func() { publish(t, "profile", tables.String()) }()
	for _, s := range scenarios {
		if s.name == longJSON { // it has the records of another scenario
			continue
		}
		s.records = int(float64(s.records) * setting(t, "FOREBAY_BENCH_SCALE", 1))
		topic := h.fill(t, s)
		l := h.live(t, s, topic, false)
		var taken []byte
		l.until(t, "a profile", func(ctx context.Context) (ok bool) {
			taken, ok = l.profile(ctx, profileSeconds)
			return ok
		})
		l.until(t, "all records in the files", func(context.Context) bool { return l.delivered(t) == l.bytes })
		used := l.used(t)
		l.stop()
		h.forget(t, topic)
		if err := os.RemoveAll(l.Dir); err != nil {
			t.Fatal(err)
		}
		shares, err := byStage(taken)
		if err != nil {
			t.Fatal(err)
		}
		gib := float64(s.bytes()) / (1 << 30)
		fmt.Fprintf(&tables, "\n**%s**: %.1f CPU s per GiB, %.2f µs per record.\n\n%s", s.name, used.cpu/gib,
			used.cpu/float64(s.records)*1e6, stageTable(shares))
	}
}

// profile returns a CPU profile of the gateway, or false if it does not answer yet.
func (l *live) profile(ctx context.Context, seconds int) ([]byte, bool) {
	url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", l.address(1), seconds)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, false
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, false
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return text, err == nil && answer.StatusCode == http.StatusOK
}

// stageTable formats the shares, largest first.
func stageTable(shares map[string]share) string {
	var sum share
	for _, s := range shares {
		sum.all, sum.system = sum.all+s.all, sum.system+s.system
	}
	names := slices.Sorted(maps.Keys(shares))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(shares[b].all, shares[a].all) })
	var out strings.Builder
	out.WriteString("| stage | of all CPU time | its system calls alone |\n|---|---|---|\n")
	row := func(name string, s share) {
		fmt.Fprintf(&out, "| %s | %.0f %% | %.0f %% |\n", name, 100*float64(s.all)/float64(sum.all),
			100*float64(s.system)/float64(sum.all))
	}
	for _, name := range names {
		row(name, shares[name])
	}
	row("all", sum)
	return out.String()
}

func TestAProfileIsSplitByStage(t *testing.T) {
	place := func(functions ...string) *profile.Location { // inlined, innermost first
		l := &profile.Location{}
		for _, name := range functions {
			l.Line = append(l.Line, profile.Line{Function: &profile.Function{Name: name}})
		}
		return l
	}
	call, store, lead := place("syscall.Syscall"), place("forebay/wal.(*Log).StoreLogs"), place("github.com/hashicorp/raft.(*Raft).runLeader")
	both, delivery, all := place("forebay/wal.(*Log).StoreLogs",
		"github.com/hashicorp/raft.(*Raft).runLeader"), place("forebay/batcher.deliver"), place("main.main")
	p := &profile.Profile{SampleType: []*profile.ValueType{
		{Type: "samples", Unit: "count"},
		{Type: "cpu", Unit: "nanoseconds"},
	}}
	for _, s := range []struct {
		ns    int64
		stack []*profile.Location
	}{
		{60, []*profile.Location{call, store, lead}},
		{10, []*profile.Location{both}},
		{5, []*profile.Location{lead}},
		{20, []*profile.Location{call, store, delivery}},
		{5, []*profile.Location{all}},
	} {
		p.Sample = append(p.Sample, &profile.Sample{Location: s.stack, Value: []int64{1, s.ns}})
	}
	for _, l := range []*profile.Location{call, store, lead, both, delivery, all} {
		l.ID = uint64(len(p.Location) + 1)
		p.Location = append(p.Location, l)
		for _, line := range l.Line {
			line.Function.ID = uint64(len(p.Function) + 1)
			p.Function = append(p.Function, line.Function)
		}
	}
	var zipped bytes.Buffer
	if err := p.Write(&zipped); err != nil {
		t.Fatal(err)
	}
	shares, err := byStage(zipped.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	want := `| stage | of all CPU time | its system calls alone |
|---|---|---|
| log | 70 % | 60 % |
| delivery: reads the log, writes files | 20 % | 20 % |
| all else | 5 % | 0 % |
| replication | 5 % | 0 % |
| all | 100 % | 80 % |
`
	if got := stageTable(shares); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
