package record

import "testing"

// HARD-CASES 112 and 116.
func TestWhereARunEnds(t *testing.T) {
	for name, c := range map[string]struct {
		next RunPart
		last uint64
	}{
		"later offsets":          {RunPart{Seq: 2, Bytes: 4, Ranges: []Range{{"t", 0, 20, 29}}}, 2},
		"too many bytes":         {RunPart{Seq: 2, Bytes: 5}, 1},
		"a skipped number":       {RunPart{Seq: 3}, 1},
		"offsets go back":        {RunPart{Seq: 2, Ranges: []Range{{"t", 0, 19, 29}}}, 1},
		"those of another sink":  {RunPart{Seq: 2, Ranges: []Range{{"t", 0, 19, 29}}, Want: SelectTopics([]string{"u"})}, 2},
		"a letter of its record": {RunPart{Seq: 2, Letters: []RecordID{{"t", 0, 10}}}, 1},
		"a letter of an old one": {RunPart{Seq: 2, Letters: []RecordID{{"t", 0, 9}}}, 2},
		"a letter twice":         {RunPart{Seq: 2, Letters: []RecordID{{"u", 0, 5}}}, 1},
		"the record of a letter": {RunPart{Seq: 2, Ranges: []Range{{"u", 0, 5, 9}}}, 1},
	} {
		p := RunPlan{MaxBytes: 10}
		p.Add(RunPart{Seq: 1, Bytes: 6, Ranges: []Range{{"t", 0, 10, 19}}, Letters: []RecordID{{"u", 0, 5}}})
		p.Add(c.next)
		if p.Last != c.last || (p.Last == 1 && !p.Full) {
			t.Errorf("%s: the run ends with %d (full: %t), want %d", name, p.Last, p.Full, c.last)
		}
	}
}
