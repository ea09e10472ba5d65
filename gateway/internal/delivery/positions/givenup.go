package positions

import (
	"encoding/json"
	"slices"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
)

const (
	// givenUpKey names the value of lane 0 that lists what adoptions have given up.
	givenUpKey = "adoption.givenUp"
	// maxGivenUpText bounds one text of that list, in bytes.
	maxGivenUpText = 4 << 10
)

// GivenUp lists what adoptions have given up, oldest first. Only lane 0 has the list.
func GivenUp(l Values) (list []api.GivenUp) {
	text, _ := l.Value(givenUpKey)
	if json.Unmarshal([]byte(text), &list) != nil {
		return nil
	}
	return list
}

// GivenUpValues returns the entries that store the list. If it is too long for a value, one item
// stands for the oldest.
func GivenUpValues(list []api.GivenUp) []state.Set {
	if len(list) == 0 {
		return nil
	}
	list = slices.Clone(list)
	for i := range list {
		list[i].Text = record.Clip(list[i].Text, maxGivenUpText)
	}
	for {
		text, _ := json.Marshal(list) // cannot fail for this type
		if len(text) <= state.MaxValue {
			return []state.Set{{Key: givenUpKey, Value: string(text)}}
		}
		list = list[1:]
		list[0].Kind, list[0].Text = api.GivenUpMissing, "Further losses or duplicates were accepted, but they do not fit in this list."
	}
}
