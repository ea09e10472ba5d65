package upserts

import (
	"testing"

	"forebay/internal/readback"
)

func TestASoftDeleteDoesNotRewriteItsRow(t *testing.T) {
	write := func(role Role, version readback.Version) item {
		return item{role: role, Write: readback.Write{Flags: readback.Whole, Version: version}}
	}
	softDelete := func(version readback.Version) item {
		return item{role: Repeated, Write: readback.Write{Flags: readback.SoftDeletes, Version: version}}
	}
	row := func(role Role, version readback.Version) item {
		return item{role: role, Write: readback.Write{Version: version}}
	}
	// counts are the findings that a soft delete can affect.
	type counts struct{ stale, ahead, unexplained, partial, rowless, heldBack int64 }
	for name, c := range map[string]struct {
		items []item
		want  counts
	}{
		"without a row":             {[]item{softDelete("")}, counts{}},
		"of an older row":           {[]item{softDelete(""), row(stored, "5")}, counts{}},
		"after its write":           {[]item{write(Repeated, "1"), softDelete(""), row(storedByRange, "1")}, counts{}},
		"with a greater version":    {[]item{write(Repeated, "1"), softDelete("2"), row(storedByRange, "2")}, counts{heldBack: 1}},
		"before a newer write":      {[]item{softDelete("2"), write(Repeated, "3"), row(storedByRange, "3")}, counts{}},
		"of a row that is ahead":    {[]item{write(Repeated, "1"), softDelete(""), row(stored, "9")}, counts{ahead: 1}},
		"of a row the range claims": {[]item{softDelete("2"), row(storedByRange, "2")}, counts{stale: 1, partial: 1}},
	} {
		var history rowHistory
		var f Findings
		for _, it := range c.items {
			if it.isStored() {
				history.judge(it, &f)
			} else {
				history.add(it)
			}
		}
		history.end(&f)
		if got := (counts{f.Stale.Count, f.Ahead.Count, f.Unexplained.Count, f.Partial, f.Rowless, f.HeldBack}); got != c.want {
			t.Errorf("a soft delete %s: got %+v, want %+v", name, got, c.want)
		}
	}
}
