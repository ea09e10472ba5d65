package cli

import (
	"slices"
	"testing"
)

func TestSourceAuditAcceptsAnExcludedGeneratedColumn(t *testing.T) {
	h := newCopyHarness(t, postgresSource(t), "items")
	h.inBoth("INSERT INTO items VALUES (1, 1)")
	h.in(h.source, "ALTER TABLE items ADD twice int GENERATED ALWAYS AS (2 * n) STORED")
	h.configureCopy("", "")
	if notes := h.expect(exitOK, "").Tables[0].Notes; !slices.Equal(notes, []string{"The copy lacks the generated column twice."}) {
		t.Errorf("the notes are %q", notes)
	}

	h.in(h.source, "ALTER TABLE items ALTER twice DROP EXPRESSION")
	h.expect(exitUnproved, "", "items: column twice has no column in the copy")
}
