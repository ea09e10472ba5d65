package node

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"

	"go.uber.org/goleak"

	"forebay/internal/test/subprocess"
)

// childEnv is set in a process that runs one test by itself.
const childEnv = "FOREBAY_TEST_CHILD"

// parallelTests returns the default of -parallel. It exceeds the number of cores of a small
// machine, because these tests mostly wait for timers.
//
// The race detector makes each node several times slower. That many clusters at once can then starve
// one another of CPU, until no lane keeps a leader.
func parallelTests() int {
	race := debug.BuildSetting{Key: "-race", Value: "true"}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, race) {
		return 4
	}
	return 8
}

// TestMain sets the process up for many nodes at once, and finds goroutines that outlive them.
func TestMain(m *testing.M) {
	// The command line is parsed later, so it still wins.
	if err := flag.Set("test.parallel", strconv.Itoa(parallelTests())); err != nil {
		panic(err)
	}
	if os.Getenv(childEnv) != "" {
		os.Exit(m.Run())
	}
	subprocess.Init()
	// The metrics library of sarama keeps this goroutine for the life of the process.
	goleak.VerifyTestMain(m, goleak.IgnoreCurrent(), goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"))
}

// inChild runs a test in a process of its own, and returns true only there. It is for tests that
// leave a hung node behind. It calls t.Parallel, so the test must not.
func inChild(t *testing.T) bool {
	t.Helper()
	if os.Getenv(childEnv) != "" {
		return true
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=3m")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), childEnv+"=1"), &out, &out
	// The child starts while no other test runs. Between fork and exec it shares all open files,
	// so it would hold the locks and ports that another test has just released.
	process := subprocess.ForTest(t, cmd)
	t.Parallel()
	if err := process.Wait(); err != nil {
		t.Errorf("%v\n%s", err, &out)
	}
	return false
}
