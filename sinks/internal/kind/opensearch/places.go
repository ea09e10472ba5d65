package opensearch

import (
	"strings"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// places holds the cuts and topics of the audited records, to tell their documents from others.
type places struct {
	logID  string
	topics map[string]bool
	cuts   map[int64]bool
}

func newPlaces() places {
	return places{topics: map[string]bool{}, cuts: map[int64]bool{}}
}

func (p *places) add(topic string, at readback.Place) {
	p.logID = at.LogID
	p.cuts[at.CutAt] = true
	if !p.topics[topic] {
		p.topics[strings.Clone(topic)] = true
	}
}

// parse reads an id of [encoder.placeID], if it is of this log and of an audited topic. plain is the
// id without a data stream's count of rewinds.
func (p *places) parse(id string) (plain string, batch record.BatchID, ok bool) {
	const parts = 5
	all := strings.Split(id, "~")
	if len(all) < parts || all[0] != p.logID || !p.topics[all[2]] {
		return "", batch, false
	}
	batch, err := record.ParseBatchID(all[1])
	return strings.Join(all[:parts], "~"), batch, err == nil
}
