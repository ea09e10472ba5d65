package audit

import (
	"errors"
	"fmt"

	"forebay/gateway/internal/delivery/logpoint"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// Past names the records that are older than an audit's first batches.
type Past string

// The pasts.
const (
	BeforeSince    Past = "beforeSince"
	BeforeAdoption Past = "beforeAdoption"
	BeforeLog      Past = "beforeLog"
	BeforeKafka    Past = "beforeKafka"
)

// Meaning explains a past after "records from".
func (p Past) Meaning() string {
	return map[Past]string{
		BeforeSince:    "before --since",
		BeforeAdoption: "before the adoption",
		BeforeLog:      "before the log's oldest batches",
		BeforeKafka:    "before Kafka's oldest offsets",
	}[p]
}

// pastOf says what lies before each lane's first audited batch, or returns "" if nothing does.
func pastOf(views []*view, firsts []uint64) (past Past) {
	for k, v := range views {
		switch _, whole := v.Reach(); {
		case firsts[k] > v.FirstSeq():
			return BeforeSince
		case beginsWithAdoption(v) && past != BeforeLog:
			past = BeforeAdoption
		case !whole:
			past = BeforeLog
		}
	}
	return past
}

func beginsWithAdoption(v *view) bool { return positions.Adoption(v) >= v.FirstSeq() }

// firstBatch finds where the audit of a lane begins.
func firstBatch(since logpoint.Point, v *view) (uint64, error) {
	first, err := since.First(v)
	if errors.Is(err, record.ErrReleased) {
		err = fmt.Errorf("%w; run the audit without --since", err)
	}
	return first, err
}

// began is the time in Unix milliseconds from which a lane's entries belong to audited batches.
func (p *logPass) began(lane uint32) int64 {
	v := p.views[lane]
	for _, b := range v.BatchesBefore(p.firsts[lane], 1) {
		return b.CutAt
	}
	since, _ := v.Reach()
	return since
}

// logIsWhole tells whether the log has every batch that the gateway has ever cut.
func logIsWhole(views []*view) bool {
	for _, v := range views {
		if _, whole := v.Reach(); !whole || positions.Adoption(views[0]) > 0 {
			return false
		}
	}
	return true
}

// mayShareOffsets tells whether an earlier log may have had other records at a topic's offsets.
// Each log numbers its posts anew, and an adoption forgets that a topic was made anew.
func (p *logPass) mayShareOffsets(lane uint32, topic string) bool {
	id, _ := p.views[lane].TopicID(topic)
	return id == record.PostedTopicID() || p.adopted
}
