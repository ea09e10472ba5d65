package realkafka

import (
	"os"
	"os/exec"
)

// Backup copies the data of a killed node. restore puts the copy back, once, while the node is
// killed.
func (c *Cluster) Backup(i int) (restore func()) {
	c.tb.Helper()
	data, copied := c.dataDir(i), c.dataDir(i)+".copy"
	// cp keeps Kafka's index files sparse.
	if out, err := exec.CommandContext(c.tb.Context(), "cp", "-a", data, copied).CombinedOutput(); err != nil {
		c.tb.Fatalf("copying Kafka's data: %v: %s", err, out)
	}
	return func() {
		if err := os.RemoveAll(data); err != nil {
			c.tb.Fatal(err)
		}
		if err := os.Rename(copied, data); err != nil {
			c.tb.Fatal(err)
		}
	}
}
