package byname

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/notice"
	"forebay/internal/typed"
)

func fieldsNamed(names string) (fields []typed.Field) {
	for name := range strings.FieldsSeq(names) {
		fields = append(fields, typed.Field{Name: []byte(name)})
	}
	return fields
}

func TestSplitWatch(t *testing.T) {
	exact := []Spelled{{"ship_to", "ship_to"}, {"shipTo", "shipTo"}}
	loose := []Spelled{{Column: "ship_to"}, {"shipTo", "shipTo"}, {"SHIPTO_", "SHIPTO"}}
	for name, c := range map[string]struct {
		columns          []Spelled
		records          []string
		suspect, refuted []string
	}{
		"only the first":        {columns: exact, records: []string{"id ship_to"}},
		"only the second":       {columns: exact, records: []string{"id shipTo"}, suspect: []string{"shipTo"}},
		"in different records":  {columns: exact, records: []string{"shipTo", "ship_to"}, suspect: []string{"shipTo"}},
		"together, then alone":  {columns: exact, records: []string{"shipTo ship_to", "shipTo"}, refuted: []string{"shipTo"}},
		"alone, then together":  {columns: exact, records: []string{"shipTo", "ship_to shipTo"}, refuted: []string{"shipTo"}},
		"a third for the exact": {columns: exact, records: []string{"ShipTo shipTo"}, suspect: []string{"shipTo"}},
		"a third for the loose": {columns: loose, records: []string{"ShipTo shipTo"}, refuted: []string{"shipTo"}},
		"two further columns":   {columns: loose, records: []string{"shipTo SHIPTO"}, suspect: []string{"shipTo", "SHIPTO_"}},
		"a leading underscore":  {columns: loose, records: []string{"_ship_to shipTo"}, suspect: []string{"shipTo"}},
	} {
		t.Run(name, func(t *testing.T) {
			splits := Splits(c.columns, nil)
			watch, set := WatchSplits(splits), new(notice.Set)
			for _, names := range c.records {
				watch.Note(fieldsNamed(names))
			}
			var suspect, refuted []string
			for _, split := range watch.Judge(set, "t") {
				suspect = append(suspect, split.Second.Column)
			}
			for _, split := range splits {
				if !set.Raise(notice.Lasting{Notice: split.Warning("t")}) {
					refuted = append(refuted, split.Second.Column)
				}
			}
			if diff := cmp.Diff([][]string{c.suspect, c.refuted}, [][]string{suspect, refuted}); diff != "" {
				t.Errorf("suspect and refuted splits (-want +got):\n%s", diff)
			}
		})
	}
}
