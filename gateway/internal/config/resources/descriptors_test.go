package resources

import (
	"testing"

	"forebay/gateway/internal/config"
)

// Under any limit of open files, clients leave enough descriptors for the log. A plain node fits
// the default limit of Linux.
func TestWhoConnectsLeavesTheLogItsFiles(t *testing.T) {
	for _, c := range []struct{ files, HTTPConns, Handshakes int }{
		{16, 2, 8}, {32, 3, 8}, {64, 16, 8}, {256, 64, 16}, {1024, 256, 64}, {65536, 512, 64},
	} {
		if v, g := HTTPConns(c.files), Handshakes(c.files); v != c.HTTPConns || g != c.Handshakes {
			t.Errorf("of %d files %d and %d are theirs, want %d and %d", c.files, v, g, c.HTTPConns, c.Handshakes)
		}
	}
	kafka := config.Receiver{Kafka: config.Kafka{Brokers: make([]string, 3)}}
	sinks := map[string]config.Sink{"a": {}, "b": {}}
	alone := config.Config{Receiver: kafka, Sinks: sinks}
	three := config.Config{Receiver: kafka, Sinks: sinks, Cluster: &config.Cluster{Peers: map[string]string{"n1": "", "n2": "", "n3": ""}}}
	if one, of3 := FilesNeeded(&alone), FilesNeeded(&three); one != 52 || of3 != 220 {
		t.Errorf("a node by itself needs %d files, one of three %d", one, of3)
	}
}
