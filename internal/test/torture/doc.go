// Package torture tests the log and the lane in every state that a power cut can leave, and under
// every kind of damage. It has only tests. wal/DESIGN.md describes the states and what is required
// of them.
//
// A child process works in a file system of internal/test/faultfs, which records each file
// operation. The child writes its claims through the same file system, so the recording shows
// exactly when each was made. A test replays the recording and cuts the power after each
// operation. It opens each new state, and checks the claims that the child had made by then.
//
// The tests need FUSE and root, and print their seeds. FOREBAY_E2E=1 runs a short selection.
// FOREBAY_TORTURE=10m runs for about that long; `make torture` sets it, and also fuzzes.
package torture
