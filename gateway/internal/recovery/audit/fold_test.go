package audit

import (
	"strings"
	"testing"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// changeOf reads a text such as "ab@2,later". Each letter is a cell, and a capital one keeps the
// stored value. "?" is an unset cell, and "-" a delete. The version follows the @. The option
// "soft" makes a soft delete.
func changeOf(text string, offset int64) *change {
	text, option, _ := strings.Cut(text, ",")
	cells, version, _ := strings.Cut(text, "@")
	c := &change{offset: offset, later: option == "later"}
	c.Version = readback.Version(version)
	c.Delete = cells == "-"
	for _, letter := range strings.TrimPrefix(cells, "-") {
		c.Cells = append(c.Cells, readback.Cell{Digest: uint64(letter | ' '), Keeps: letter < 'a', Unset: letter == '?'})
	}
	switch option {
	case "soft":
		c.SoftDelete = true
	case "lane":
		c.batch = record.BatchID{Lane: 1, Seq: 1}
		c.stream = 1
	case "early":
		c.stream = 1
		c.timestamp = -1
	case "redriven":
		c.letter = true
		c.offset = -1
	}
	return c
}

func TestAKeyIsJudgedByAllItsChanges(t *testing.T) {
	for _, c := range []struct {
		changes, row string
		want         outcome
	}{
		{"a b", "b", same},
		{"a b", "a", rowChanged},
		{"a b", "", rowAbsent},
		{"a -", "", same},
		{"a -", "a", rowDeleted},
		{"a@2 b@1 -@1", "a@2", same},
		{"a@2 b@2", "a@2", rowChanged},
		{"a@2 -@3 b@1", "b@1", same},
		{"a@2 -@3", "x@4", olderRow},
		{"- a@2", "x@4", rowChanged},
		{"ab@1 c?@5", "cx@5", olderRow},
		{"ab c?", "cb", same},
		{"ab c?", "cx", rowChanged},
		{"ab - c?", "cb", unwritten},
		{"A B", "a", same},
		{"A B", "x", olderRow},
		{"- A B", "b", rowKept},
		{"a b,later -,later", "a", same},
		{"a b,later -,later", "b", same},
		{"a b,later -,later", "", same},
		{"a b,later", "", rowAbsent},
		{"a b,later", "x", rowChanged},
		{"a@1 b@3,later c@2,later", "c@2", raced},
		{"a b,lane", "b", same},
		{"a b,lane", "a", raced},
		{"a b,lane", "x", rowChanged},
		{"a b,early", "b", overwritten},
		{"a@1 b@2,early", "b@2", same},
		{"- b,redriven", "b", overwritten},
		{"a b,redriven c", "c", same},
		// The second cell is the flag: t or f.
		{"af ?t,soft", "at", same},
		{"af ?t,soft", "af", rowChanged},
		{"af ?t,soft", "xt", rowChanged},
		{"af ?t,soft", "", rowAbsent},
		{"af ?t,soft bf", "bf", same},
		{"?t,soft", "", same},
		{"?t,soft", "xt", unwritten},
		{"?t,soft", "xf", rowChanged},
		{"?t,soft af", "af", same},
		{"af@2 ?t@1,soft", "af@2", same},
		{"af@1 ?t@3,soft bf@2", "at@3", same},
		{"?t@3,soft bf@2", "bf@2", same},
		{"?t@3,soft bf@2", "xt@3", unwritten},
		{"af@1 ?t,soft", "xt@5", olderRow},
	} {
		var f fold
		var w restWriter
		if cells, version, _ := strings.Cut(c.row, "@"); cells != "" {
			row := storedRow{version: readback.Version(version)}
			for _, letter := range cells {
				row.cells = append(row.cells, uint64(letter))
			}
			f.row = row.item(&w).storedRow()
		}
		for i, text := range strings.Fields(c.changes) {
			f.add(changeOf(text, int64(i)).item(&w).change())
		}
		if got := f.outcome(); got != c.want {
			t.Errorf("%q with the row %q has the outcome %d, want %d", c.changes, c.row, got, c.want)
		}
	}
}

// A total may include any deliveries that were committed during the scan, but only whole batches,
// and only in the order of each lane.
func TestTotalsMayIncludeWhatWasDeliveredDuringTheScan(t *testing.T) {
	var f totalsFold
	add := func(lane uint32, seq uint64, amount string, later bool) {
		f.add(&change{effect: effect{Amounts: []readback.Amount{{Function: readback.Sum, Number: amount}}}, batch: record.BatchID{Lane: lane, Seq: seq}, later: later})
	}
	add(0, 1, "0.5", false)
	add(0, 2, "1", true)
	add(1, 1, "100", true)
	add(0, 2, "2", true)
	add(0, 3, "10", true)
	for total, want := range map[string]outcome{
		"0.5": same, "3.50": same, "13.5": same, "100.5": same, "113.5": same,
		"1.5": rowChanged, "10.5": rowChanged, "3": rowChanged, "": rowChanged,
	} {
		if got := f.compare(&storedRow{totals: []string{total}}); got != want {
			t.Errorf("the total %q gives outcome %d, want %d", total, got, want)
		}
	}
}
