// Package torture tests the log and the lane in every state that a power failure can leave behind,
// and with every kind of damage. It contains only tests. wal/DESIGN.md describes these states and
// the requirements for each.
//
// A child process runs on a file system from internal/test/faultfs, which records each file
// operation. The child writes its claims through the same file system, so the recording shows
// exactly when each claim was made. A test then replays the recording and simulates a power failure
// after each operation. It opens each new state, and verifies the claims that the child had made up
// to that point.
//
// The tests require FUSE and root, and print their seeds. FOREBAY_E2E=1 runs a short selection.
// FOREBAY_TORTURE=10m runs the tests for about the given duration; `make torture` sets that
// variable, and also runs the fuzz tests.
package torture
