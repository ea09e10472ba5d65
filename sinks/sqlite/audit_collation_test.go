package sqlite

import (
	"testing"

	"forebay/internal/readback"
	"forebay/sinks/internal/replica/replicatest"
	"forebay/sinks/sqlsink/sqltest"
)

// The audit excuses keys that share a digest, so it would not report that their rows were merged.
func TestAnAuditExpectsARowForEachKeyOfTheSource(t *testing.T) {
	path := dbPath(t)
	run(t, path, "CREATE TABLE links (id TEXT PRIMARY KEY COLLATE NOCASE)")
	c := replicatest.New(t, &Settings{Path: path, Target: replicatest.Target(true)}).Open()
	reader, err := c.Sink.(*Sink).ReadBack(t.Context())
	sqltest.Must(t, err)
	defer reader.Close()
	digests := map[uint64]bool{}
	for _, event := range c.Events(`c links "aB"`, `c links "Ab"`) {
		var outcome readback.Outcome
		sqltest.Must(t, reader.(readback.Evaluator).Try(t.Context(), &event, &outcome))
		digests[outcome.Writes[0].Key.Digest] = true
	}
	if len(digests) != 2 {
		t.Error("the keys share a digest")
	}
}
