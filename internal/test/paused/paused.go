// Package paused lets a test suspend its own process, as if the process were starved of CPU time.
// Virtual time cannot simulate this, because its timers never fire late.
package paused

import (
	"bytes"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"forebay/internal/base/system"
	"forebay/internal/test/subprocess"
)

const (
	childEnv = "FOREBAY_TEST_PAUSED"
	// Together, the pauses are well above the timeout of one second that the tests use.
	pauses, pause = 12, 125 * time.Millisecond
)

// InChild runs a top-level test again in a child process, where it returns true and the test may
// call [Starve]. In the parent it reports the child's failure, and returns false.
func InChild(t *testing.T) bool {
	t.Helper()
	if os.Getenv(childEnv) != "" {
		return true
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=3m")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), childEnv+"=1"), &out, &out
	// The kernel hangs up a whole process group if it is orphaned while a member is stopped.
	cmd.SysProcAttr = system.Child(true)
	child := subprocess.ForTest(t, cmd)
	resumptions := time.NewTicker(pause)
	defer resumptions.Stop()
	for !child.Exited() {
		<-resumptions.C
		_ = child.Signal(syscall.SIGCONT) // fails only if the child has just ended
	}
	if err := child.Wait(); err != nil {
		t.Errorf("%v\n%s", err, &out)
	}
	return false
}

// Starve stops the process repeatedly for about 1.5 s in total. Between the pauses, the process
// runs just long enough for its overdue timers to fire.
func Starve(t *testing.T) {
	t.Helper()
	for range pauses {
		if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		// The first wait may begin before the signal takes effect, and then ends with the pause.
		<-time.After(time.Millisecond)
		<-time.After(time.Millisecond)
	}
}
