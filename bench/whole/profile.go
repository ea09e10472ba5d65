package whole

import (
	"fmt"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

// A stage is a part of the program's work. A sample belongs to the first stage that matches a
// function on its stack.
type stage struct {
	name string
	of   []string // prefixes of function names
}

var stages = []stage{
	{"garbage collection", []string{"runtime.gc", "runtime.bgsweep", "runtime.bgscavenge"}},
	{"delivery: reads the log, writes files", []string{"forebay/batcher.", "forebay/sinks"}},
	{"log", []string{"forebay/wal.", "github.com/tidwall/wal."}},
	{"replication", []string{"forebay/replicate", "github.com/hashicorp/raft."}},
	{"fetch and decode", []string{"forebay/receiver/internal/kafkaconn."}},
	{"block: gathers, compresses, seals", []string{"forebay/receiver.", "forebay/receiver/internal/rate."}},
	{"fetch and decode", []string{"github.com/IBM/sarama."}},
	{"switching between goroutines", []string{"runtime.mcall", "runtime.mstart", "runtime.park_m", "runtime.schedule"}},
	{"all else", []string{""}},
}

// systemCalls are the functions that wait for the kernel. Page faults are not among them.
var systemCalls = []string{
	"internal/runtime/syscall", "syscall.", "runtime.futex", "runtime.usleep", "runtime.madvise",
	"runtime.sysMmap", "runtime.tgkill",
}

// A share is CPU time in ns.
type share struct{ all, system int64 }

// byStage splits a CPU profile from /debug/pprof/profile by stage.
func byStage(text []byte) (map[string]share, error) {
	p, err := profile.ParseData(text)
	if err != nil {
		return nil, fmt.Errorf("reading a profile: %w", err)
	}
	shares := map[string]share{}
	for _, s := range p.Sample {
		var stack []string // innermost first
		for _, place := range s.Location {
			for _, line := range place.Line { // inlining gives several lines
				stack = append(stack, line.Function.Name)
			}
		}
		if len(stack) == 0 {
			continue
		}
		at := slices.IndexFunc(stages, func(g stage) bool {
			return slices.ContainsFunc(stack, func(function string) bool { return begins(function, g.of) })
		})
		ns := s.Value[len(s.Value)-1] // the last value is the time, after the count
		sum := shares[stages[at].name]
		sum.all += ns
		if begins(stack[0], systemCalls) {
			sum.system += ns
		}
		shares[stages[at].name] = sum
	}
	return shares, nil
}

func begins(name string, with []string) bool {
	return slices.ContainsFunc(with, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}
