package redrive

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/readback"
	"forebay/internal/record"
)

func TestTheEffectOfALaterWrite(t *testing.T) {
	const whole, deletes, soft = readback.Whole, readback.Deletes, readback.SoftDeletes
	for name, c := range map[string]struct {
		earlier row
		later   readback.Write
		want    effect
	}{
		"a whole row":                  {later: readback.Write{Flags: whole}, want: replaces},
		"some columns":                 {want: replacesPart},
		"a delete":                     {later: readback.Write{Flags: deletes}, want: replaces},
		"a soft delete":                {later: readback.Write{Flags: soft}, want: replacesPart},
		"a second soft delete":         {row{flags: soft}, readback.Write{Flags: soft}, replaces},
		"an older version":             {row{version: "2"}, readback.Write{Flags: whole, Version: "1"}, none},
		"the same version":             {row{version: "2"}, readback.Write{Flags: whole, Version: "2"}, replaces},
		"a delete without a version":   {row{version: "2", flags: readback.Unordered}, readback.Write{Flags: deletes}, replaces},
		"a version after none":         {row{flags: deletes}, readback.Write{Flags: whole, Version: "1"}, unordered},
		"versions of an unknown order": {row{version: "2"}, readback.Write{Flags: whole | readback.Unordered, Version: "1"}, unordered},
		"an ignored duplicate":         {row{flags: readback.Yields}, readback.Write{Flags: readback.Yields}, none},
		"an insert after a delete":     {row{flags: deletes}, readback.Write{Flags: readback.Yields}, replacesPart},
	} {
		if got := effectOf(&c.later, &c.earlier); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func parkedAt(id uint64, offset int64, keys ...uint64) *candidate {
	c := &candidate{id: id, place: place{RecordID: record.RecordID{Topic: "t", Offset: offset}, timestamp: -offset}, isRowUnknown: len(keys) == 0}
	for _, key := range keys {
		c.rows = append(c.rows, row{rowKey: rowKey{digest: key}})
	}
	return c
}

func TestGroupsKeepTheOrderOfEachRow(t *testing.T) {
	for name, c := range map[string]struct {
		parked []*candidate
		want   [][]uint64
	}{
		"in order":       {[]*candidate{parkedAt(1, 1, 7), parkedAt(2, 2, 7)}, [][]uint64{{1, 2}}},
		"parked again":   {[]*candidate{parkedAt(1, 2, 7), parkedAt(2, 3, 8), parkedAt(3, 1, 7)}, [][]uint64{{3, 2}, {1}}},
		"several rows":   {[]*candidate{parkedAt(1, 3, 8), parkedAt(2, 2, 7, 8), parkedAt(3, 1, 7)}, [][]uint64{{3}, {2}, {1}}},
		"an unknown row": {[]*candidate{parkedAt(1, 2, 7), parkedAt(2, 1)}, [][]uint64{{2}, {1}}},
	} {
		sortForDelivery(c.parked)
		if diff := cmp.Diff(c.want, groupsOf(c.parked)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestARecordWithSeveralRowsIsObsoleteOnlyIfAllAreReplaced(t *testing.T) {
	c := parkedAt(1, 1, 7, 8)
	set := newCandidates([]*candidate{c}, nil)
	replace := func(key readback.Key) {
		outcome := &readback.Outcome{Writes: []readback.Write{{Key: key, Flags: readback.Whole}}}
		set.observe(&event{place: parkedAt(0, 2).place, outcome: outcome, acceptance: accepted})
	}
	replace(readback.Key{Digest: 7})
	replace(readback.Key{Digest: 8, Spelling: 1})
	if c.isObsolete() || c.conflict == "" || c.doubt == "" {
		t.Errorf("after one row and another spelling of the second: %+v", c)
	}
	if replace(readback.Key{Digest: 8}); !c.isObsolete() {
		t.Errorf("after both rows: %+v", c)
	}
}
