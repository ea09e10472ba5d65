package receiver

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// failDescribe makes the next n descriptions of the group fail. A nil code closes the connection.
func (b *broker) failDescribe(n int32, code *kerr.Error) {
	var left atomic.Int32
	left.Store(n)
	b.k.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if left.Add(-1) < 0 {
			return nil, nil, false
		}
		b.k.KeepControl()
		if code == nil {
			return nil, errors.New("reset"), true
		}
		resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
		resp.Groups = []kmsg.DescribeGroupsResponseGroup{{Group: "g", ErrorCode: code.Code}}
		return resp, nil, true
	})
}

func TestOneFailedQueryLetsNoRivalIn(t *testing.T) {
	t.Parallel()
	for name, code := range map[string]*kerr.Error{
		"reset": nil, "moved": kerr.NotCoordinator, "loading": kerr.CoordinatorLoadInProgress,
		"not available": kerr.CoordinatorNotAvailable,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 1, "a")
			run(t, b.of("first", 1, "a"), newMemLog(t)).reads()
			b.failDescribe(2, code)
			second := run(t, b.of("second", 2, "a"), newMemLog(t))
			second.refuses("is in use by another gateway")
			if n, topics := second.sessions(), second.log.Topics(); n != 0 || len(topics) > 0 {
				t.Errorf("the second gateway had %v sessions, and has offsets of %q", n, topics)
			}
		})
	}
}
