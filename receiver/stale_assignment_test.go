package receiver

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kafka keeps returning a static member's old assignment until the member joins with other data.
func TestAnAssignmentWithARemovedTopicCausesARebalance(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a", "removed")
	b.produce(numbered("a", 1, 0, 10)...)
	var first, latest []byte // the broker calls its controls on one goroutine
	b.k.ControlKey(int16(kmsg.JoinGroup), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if latest = req.(*kmsg.JoinGroupRequest).Protocols[0].Metadata; first == nil {
			first = latest
		}
		return nil, nil, false
	})
	old := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{
		{Topic: "a", Partitions: []int32{0}}, {Topic: "removed", Partitions: []int32{0}},
	}}
	b.k.ControlKey(int16(kmsg.SyncGroup), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if !bytes.Equal(first, latest) {
			return nil, nil, false
		}
		b.k.KeepControl()
		resp := req.ResponseKind().(*kmsg.SyncGroupResponse)
		resp.MemberAssignment = old.AppendTo(nil)
		return resp, nil, true
	})
	l := newMemLog(t)
	start(t, b.config("a"), l)
	l.await("the records of the remaining topic", func() bool { return l.total() == 10 })
}
