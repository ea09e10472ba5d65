package cli

import (
	"strings"
	"testing"
)

func TestSourceAuditExplainsTopicsOfPartitions(t *testing.T) {
	h := newCopyHarness(t, postgresSource(t), "items", "items_low")
	h.in(h.source, `DROP TABLE items; CREATE TABLE items (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
		ALTER TABLE items ATTACH PARTITION items_low DEFAULT`)
	h.configureCopy("", "")
	for _, table := range h.expect(exitOK, "").Tables {
		if isExplained := strings.Contains(strings.Join(table.Notes, " "), "publish.via.partition.root"); isExplained != (table.Source == "public.items") {
			t.Errorf("the notes of %s are %q", table.Source, table.Notes)
		}
	}
}
