package cli

import (
	"fmt"
	"testing"
)

func TestAuditedTableOfALoneNodeWithLanesCanBeRewound(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1")
	d.produce(1, "2")
	d.run(d.inDir(auditedRows) + fmt.Sprintf("[cluster]\nlanes = 3\npeers = { n1 = %q }\n", freeAddress(t)))
	d.says(0, "", "rows: equal, 2 ")
	d.order("sinks rewind rows --to oldest")
	d.order("sinks rewind rows --undo")
	d.order("sinks resume rows")
	d.produce(0, "3")
	d.says(0, "", "rows: equal, 3 ")
	d.order("sinks rewind rows --to oldest")
	d.exec("DELETE FROM t")
	d.order("sinks resume rows")
	d.says(0, "", "rows: equal, 3 ")
}
