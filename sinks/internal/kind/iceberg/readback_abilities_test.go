package iceberg

import (
	"reflect"
	"testing"

	"forebay/internal/readback"
)

func TestSetReaderHasEveryAbilityOfItsTables(t *testing.T) {
	for name, readers := range map[string]struct{ table, set readback.Reader }{
		"append": {&reader{}, &setReader{}},
		"upsert": {&keyReader{}, setKeyReader{&setReader{}}},
	} {
		ofTable := reflect.ValueOf(readback.AbilitiesOf(readers.table))
		ofSet := reflect.ValueOf(readback.AbilitiesOf(readers.set))
		for i := range ofTable.NumField() {
			if !ofTable.Field(i).IsNil() && ofSet.Field(i).IsNil() {
				t.Errorf("%s: the reader of a set hides %s", name, ofTable.Type().Field(i).Name)
			}
		}
	}
}
