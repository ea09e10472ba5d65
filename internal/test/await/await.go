// Package await lets a test poll for a condition for which there is no notification. It works both
// in real time and in the virtual time of testing/synctest. Call its functions only from the test's
// own goroutine.
package await

import (
	"strings"
	"time"
)

// Patience bounds a wait. Only a failing test waits so long, so it suits the slowest machine.
const Patience = 3 * time.Minute

// The pause between two checks grows from firstPause to lastPause. After a costly check, such as
// one that starts a process, it is as long as that check, up to longestPause.
const (
	firstPause   = time.Millisecond
	lastPause    = 20 * time.Millisecond
	longestPause = 100 * time.Millisecond
)

// Test is the part of testing.TB that a wait needs.
type Test interface {
	Helper()
	Fatalf(format string, args ...any)
}

// That returns once ok is true. After [Patience] it fails the test, and shows what state returns.
func That(t Test, what string, ok func() bool, state ...func() string) {
	t.Helper()
	Within(t, what, Patience, ok, state...)
}

// Success is [That] for a call that must return nil. A failure shows the last error.
func Success(t Test, what string, try func() error) {
	t.Helper()
	var err error
	That(t, what, func() bool { err = try(); return err == nil }, func() string { return err.Error() })
}

// Within is [That] for a scenario that has a time limit, or is known to outlast [Patience].
func Within(t Test, what string, limit time.Duration, ok func() bool, state ...func() string) {
	t.Helper()
	deadline := time.Now().Add(limit)
	for pause := firstPause; ; pause = min(pause*9/8, lastPause) {
		asked := time.Now()
		if ok() {
			return
		}
		if asked.After(deadline) {
			break
		}
		time.Sleep(max(pause, min(time.Since(asked), longestPause)))
	}
	lines := []string{what}
	for _, show := range state {
		lines = append(lines, show())
	}
	t.Fatalf("waited %s in vain: %s", limit, strings.Join(lines, "\n"))
}
