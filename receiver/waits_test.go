package receiver

import (
	"testing"

	"forebay/receiver/internal/kafkaconn"
)

func TestWaitsForClusterFollowsTheProblems(t *testing.T) {
	t.Parallel()
	r, err := New(Config{Brokers: []string{"localhost:1"}, Group: "g", Topics: []string{"a"}}, newMemLog(t))
	if err != nil {
		t.Fatal(err)
	}
	r.reportMissing(topology{Metadata: kafkaconn.Metadata{Cluster: "old", Missing: map[string]error{"a": &retiredError{cluster: "old"}}}})
	if !r.WaitsForCluster("old") || r.WaitsForCluster("other") {
		t.Errorf("it waits for %v, want old alone", r.toAccept)
	}
	r.reportMissing(topology{Metadata: kafkaconn.Metadata{Cluster: "old", Missing: map[string]error{"a": errNameTooLong}}})
	if r.WaitsForCluster("old") {
		t.Error("it still waits after the problem is over")
	}
}
