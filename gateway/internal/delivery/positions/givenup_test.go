package positions

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/replicate/state"
)

// oneValue is a log with one administrative value.
type oneValue struct{ set state.Set }

func (v oneValue) Value(key string) (string, bool) { return v.set.Value, key == v.set.Key }

func TestALongListOfWhatWasGivenUpKeepsTheNewest(t *testing.T) {
	list := slices.Repeat([]api.GivenUp{{Text: strings.Repeat("x", state.MaxValue)}}, 30)
	list = append(list, api.GivenUp{Text: "newest"})
	got := GivenUp(oneValue{GivenUpValues(list)[0]})
	if !strings.HasPrefix(got[0].Text, "Further losses or duplicates were accepted") || got[len(got)-1].Text != "newest" {
		t.Errorf("it goes from %.40q to %.40q", got[0].Text, got[len(got)-1].Text)
	}
}

func TestALongListOfReusedTopicsStandsForAll(t *testing.T) {
	r := Reuse{}
	for i := range 5000 {
		r.Add(fmt.Sprint("topic", i), Recreated)
	}
	if value := r.Values()[0]; len(value.Value) > state.MaxValue || Reused(oneValue{value}, "topic7") == "" {
		t.Errorf("the value is %.40q", value.Value)
	}
}
