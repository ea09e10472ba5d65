package cli

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/test/await"
)

// A cluster is ready before it has recorded its version. Each command gets a cluster of its own,
// so that no other has waited for it.
func TestANewClusterDoesNotAskForAnUpgrade(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"sinks rewind rows --to oldest", "parked redrive --all", "config reload", "drain"} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			d := auditHarness{newHarness(t)}
			d.produce(0, "1")
			d.run(d.inDir(auditedRows) + fmt.Sprintf("[cluster]\nlanes = 1\npeers = { n1 = %q }\n", freeAddress(t)))
			// Waiting for the first delivery beforehand would also wait for the version.
			await.That(t, line, func() bool {
				_, errs, code := d.command(line)
				if code != exitOK && !strings.Contains(errs, "nothing to rewind") {
					t.Fatalf("%s: %s", line, errs)
				}
				return code == exitOK
			})
		})
	}
}
