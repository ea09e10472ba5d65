package adopt_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/recovery/waltool"
)

// recreateTopic deletes the topic, and makes it again.
func (s *site) recreateTopic() {
	deletion := kmsg.NewPtrDeleteTopicsRequest()
	deletion.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: new("t")}}
	must(deletion.RequestWith(s.t.Context(), s.producer))(s.t)
	creation := kmsg.NewPtrCreateTopicsRequest()
	creation.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 4, ReplicationFactor: 1}}
	must(creation.RequestWith(s.t.Context(), s.producer))(s.t)
	s.producer.PurgeTopicsFromClient("t")
}

func (s *site) wantReused(want string) {
	s.t.Helper()
	for _, lane := range must(waltool.OpenViews(s.path("data")))(s.t) {
		if got := positions.Reused(lane, "t"); got != want {
			s.t.Errorf("lane %d says %q, want %q", lane.Form.Lane, got, want)
		}
	}
}

func TestAdoptionsRememberThatATopicWasMadeAnew(t *testing.T) {
	const why = "topic t was recreated before the adoption"
	s := newSite(t, 0)
	s.goesOn()
	s.stop()
	s.adopt()
	s.wantReused("")
	s.recreateTopic()
	s.goesOn()
	for range 2 {
		s.loseDisk()
		s.adopt()
		s.wantReused(why)
	}
	s.lanes = 2
	s.adopt()
	s.wantReused(why)
}
