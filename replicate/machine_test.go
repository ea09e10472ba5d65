package replicate

import (
	"testing"

	"github.com/hashicorp/raft"
)

// TestEntriesCountWhileBytesAreDue applies entries while a snapshot is due by bytes. Those that
// the snapshot does not hold must count towards the next one.
func TestEntriesCountWhileBytesAreDue(t *testing.T) {
	l := start(t, testConfig(t, t.TempDir(), newMemStore()))
	l.stop()
	m := newMachine(newMemStore(), l.snapshots, l.metrics)
	due := false
	m.wakeHousekeeping = func() { due = true }
	m.snapshotEntries = 3
	m.snapshotBytes.Store(100)
	m.bytes.Store(100)
	if _, err := m.Snapshot(); err != nil {
		t.Fatal(err)
	}
	m.Apply(&raft.Log{Index: 2, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{})})
	m.snapshotTaken()
	due = false
	m.Apply(&raft.Log{Index: 3, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{})})
	if got := m.entries.Load(); got != 3 || !due {
		t.Errorf("counted %d entries, want 3; a snapshot is due: %t", got, due)
	}
}
