package typed_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/internal/typed"
)

func TestWatchFindsUnitsAndEmptyColumns(t *testing.T) {
	w := typed.NewWatch([]typed.Watched{
		{Name: "at", Class: typed.Time},
		{Name: "note", Class: typed.Text},
		{Name: "day", Class: typed.Date},
		{Name: "right", Class: typed.Time},
		{Name: "stated", Class: typed.Time, Rules: typed.Rules{Unit: typed.Millis}},
		{Name: "clock", Class: typed.Other, ClockDigits: true},
	})
	n := func(n int64) typed.Value { return typed.Value{Class: typed.Int, Int: n} }
	w.Row([]typed.Value{n(1718000000), {}, {}, n(1718000000000), n(1718000000), n(120000)})
	w.Row([]typed.Value{n(1718000000000), {Class: typed.Absent}, n(19884), n(0), {}, {}})
	w.Unused([]byte("coupon"))
	var tally record.Tally
	w.Report(tally.Attach(t.Context()))
	want := record.Findings{Unused: map[string]struct{}{"coupon": {}}, Columns: map[string]record.ColumnUse{
		"at": {Rows: 2, Filled: true, Unit: "s"}, "note": {Rows: 2}, "day": {Rows: 2, Filled: true, Unit: "days"},
		"right": {Rows: 2, Filled: true}, "stated": {Rows: 2, Filled: true},
		"clock": {Rows: 2, Filled: true, Unit: record.UnknownUnit},
	}}
	if diff := cmp.Diff(want, tally.Findings()); diff != "" {
		t.Error(diff)
	}
}

func TestWatchFindsDocumentsThatBecomeStrings(t *testing.T) {
	for _, c := range []struct {
		isStrict bool
		setting  typed.JSONText
		text     string
		want     bool
	}{
		{true, "", ` {"size": "L"}`, true},
		{true, "", "[1]", true},
		{true, "", "[draft] title", false},
		{true, "", "12", false},
		{true, typed.TextIsString, "[1]", false},
		{true, typed.TextIsDocument, "[1]", false},
		{false, "", "[1]", false},
	} {
		rules := typed.Rules{Strict: c.isStrict}
		typed.TextRulesOf(&rules).JSON = c.setting
		w := typed.NewWatch([]typed.Watched{{Name: "details", Class: typed.JSON, Rules: rules}})
		w.Row([]typed.Value{typed.OfText(c.text)})
		var tally record.Tally
		w.Report(tally.Attach(t.Context()))
		if got := tally.Findings().Columns["details"].QuotesDocuments; got != c.want {
			t.Errorf("%q with %+v: got %v", c.text, rules, got)
		}
	}
}
