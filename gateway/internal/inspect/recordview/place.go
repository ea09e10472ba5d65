package recordview

import (
	"fmt"
	"strings"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
)

// place is where a reader goes on in one lane. It means the same on every node.
type place struct {
	seq uint64
	// index is the next entry. parcel is the next of the batch's parcels, which follow its blocks.
	index, parcel uint64
	// passed counts the records of that block or parcel which the reader has behind it.
	passed uint64
}

const placeFormat = "%d.%d.%d.%d"

// placesAfter is parsePlaces, except that "" and "now" stand for the end of the log.
func placesAfter(text string, logs []Log) (places []place, _ error) {
	if text != "" && text != "now" {
		return parsePlaces(text, logs)
	}
	for _, l := range logs {
		places = append(places, place{seq: l.LastSeq() + 1, index: l.AppliedIndex() + 1})
	}
	return places, nil
}

// parsePlaces reads what formatPlaces writes.
func parsePlaces(text string, logs []Log) (places []place, _ error) {
	id, lanes, _ := strings.Cut(text, "_")
	for part := range strings.SplitSeq(lanes, "_") {
		var p place
		if _, err := fmt.Sscanf(part, placeFormat, &p.seq, &p.index, &p.parcel, &p.passed); err != nil || p.seq == 0 {
			return nil, forward.Refuse(api.ErrInvalid, `invalid after parameter: expected the "next" value of the previous response`)
		}
		places = append(places, p)
	}
	if id != logID(logs) || len(places) != len(logs) {
		return nil, forward.Refuse(api.ErrConflict, "this node's log is not the log that you were reading: start again")
	}
	return places, nil
}

func formatPlaces(places []place, logs []Log) string {
	text := []byte(logID(logs))
	for _, p := range places {
		text = fmt.Appendf(text, "_"+placeFormat, p.seq, p.index, p.parcel, p.passed)
	}
	return string(text)
}

func logID(logs []Log) string {
	form, _ := logs[0].Identity()
	return form.LogID.String()
}
