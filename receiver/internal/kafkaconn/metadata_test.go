package kafkaconn

import (
	"testing"

	"forebay/internal/record"
)

func TestALowerEpochCountsOnlyWhenAllAnswersAgree(t *testing.T) {
	k, p := &Client{leaders: map[Key]Leader{}, ids: map[string]record.TopicID{}}, Key{"a", 0}
	tell := func(epoch int32, times int, want int32) {
		t.Helper()
		for range times {
			k.mergeLeaders(Metadata{
				Topics:  map[string]Topic{"a": {Partitions: []int32{0}}},
				Leaders: map[Key]Leader{p: {1, epoch}},
			})
		}
		if got, _ := k.Leader(p); got.Epoch != want {
			t.Fatalf("told epoch %d %d times, the epoch is %d, want %d", epoch, times, got.Epoch, want)
		}
	}
	for range 3 {
		tell(7, 1, 7)
		tell(6, 4, 7)
	}
	tell(6, 1, 6)
	tell(5, 1, 6)
}

func TestTheLeaderOfARecreatedTopicIsNotTakenForStale(t *testing.T) {
	k := &Client{leaders: map[Key]Leader{}, ids: map[string]record.TopicID{}}
	p := Key{"a", 0}
	for _, step := range []struct {
		id         byte
		told, want Leader
	}{{1, Leader{1, 7}, Leader{1, 7}}, {1, Leader{2, 6}, Leader{1, 7}}, {2, Leader{3, 0}, Leader{3, 0}}} {
		k.mergeLeaders(Metadata{
			Topics:  map[string]Topic{"a": {ID: record.TopicID{step.id}, Partitions: []int32{0}}},
			Leaders: map[Key]Leader{p: step.told},
		})
		if got, _ := k.Leader(p); got != step.want {
			t.Errorf("told %v of incarnation %d, the leader is %v, want %v", step.told, step.id, got, step.want)
		}
	}
}
