package receiver

import (
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/test/await"
	"forebay/internal/test/fakekafka"
)

// application starts a consumer of topic a, and returns when it has read a record.
func (b *broker) application(opts ...kgo.Opt) *kgo.Client {
	b.t.Helper()
	app := b.client(append(opts, kgo.ConsumeTopics("a"), kgo.ClientID("billing"))...)
	b.t.Cleanup(app.Close)
	b.produce(numbered("a", 1, 0, 1)...)
	if err := app.PollFetches(b.t.Context()).Err(); err != nil {
		b.t.Fatal(err)
	}
	return app
}

// staysOut awaits a refusal that comes before the first offsets and the join.
func (g *gateway) staysOut(words ...string) {
	g.t.Helper()
	g.refuses(append(words, "set receiver.kafka.group")...)
	if n, topics := g.sessions(), g.log.Topics(); n != 0 || len(topics) > 0 {
		g.t.Errorf("the gateway had %v sessions, and has offsets of %q", n, topics)
	}
}

func TestAGroupOfTheNewProtocol(t *testing.T) {
	t.Parallel()
	for name, code := range map[string]int16{"Kafka 3.9": 0, "Kafka 4": kerr.GroupIDNotFound.Code} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 1, "a")
			fakekafka.HideGroups(b.k, code)
			app := b.application(kgo.ConsumerGroup("g"), kgo.ServerSideBalancer())
			g := run(t, b.of("gw", 1, "a"), newMemLog(t))
			g.staysOut("consumers other than Forebay", "client ID billing", "topics a")
			if err := app.CommitUncommittedOffsets(t.Context()); err != nil {
				t.Fatal(err)
			}
			app.Close()
			await.That(t, "the offset of the empty group to be taken over", func() bool {
				pos, _ := g.log.Position("a", 0)
				return pos.Next == 1
			})
			if got := recordsOf(g.log, "a", 0); len(got) > 0 {
				t.Errorf("the application's record was read again: %v", got)
			}
		})
	}
}

func TestAGroupWhoseTopicsAreHidden(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	b.k.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ConsumerGroupDescribe}, Err: kerr.TopicAuthorizationFailed, Count: -1})
	run(t, b.of("gw", 1, "a"), newMemLog(t)).staysOut("consumers other than Forebay", "does not list the members")
}

// A broker or a proxy may announce the requests for the newer groups, and then fail them.
func TestFailingQueriesForNewerGroupsKeepNobodyOut(t *testing.T) {
	t.Parallel()
	keys := []kmsg.Key{kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe, kmsg.StreamsGroupDescribe}
	for name, err := range map[string]*kerr.Error{
		"unsupported": kerr.UnsupportedVersion, "denied": kerr.GroupAuthorizationFailed,
		"never ready": kerr.CoordinatorNotAvailable, "hangs up": nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 1, "a"), newMemLog(t)
			if err != nil {
				b.k.Fault(kfake.Fault{Keys: keys, Err: err, Count: -1})
			} else {
				b.k.ControlKey(keys[0].Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
					b.k.KeepControl()
					return nil, io.EOF, true
				})
			}
			b.produce(numbered("a", 1, 0, 3)...)
			run(t, b.of("gw", 1, "a"), l)
			l.await("the records", func() bool { return l.total() == 3 })
		})
	}
}

func TestAShareGroup(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	join := kmsg.NewPtrShareGroupHeartbeatRequest()
	join.GroupID, join.MemberID, join.SubscribedTopicNames = "g", "billing", []string{"a"}
	if resp, err := join.RequestWith(t.Context(), b.cl); err != nil || resp.ErrorCode != 0 {
		t.Fatal(resp, err)
	}
	run(t, b.of("gw", 1, "a"), newMemLog(t)).staysOut("share group")
}

// The application joins between the gateway's look at the group and its join. Kafka accepts that.
func TestAJoinIntoTheNewProtocolIsTakenBack(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	b.k.ControlKey(int16(kmsg.JoinGroup), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.k.KeepControl()
		resp := req.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.MemberID, resp.Generation, resp.Protocol = "m", 2, new(strategyName)
		return resp, nil, true
	})
	left, used := b.countRequests(kmsg.LeaveGroup), b.countRequests(kmsg.SyncGroup, kmsg.OffsetCommit)
	run(t, b.of("gw", 1, "a"), newMemLog(t)).refuses("group.protocol=consumer", "set receiver.kafka.group")
	if left.Load() == 0 || used.Load() > 0 {
		t.Errorf("the gateway left %d times, and synced or committed %d times", left.Load(), used.Load())
	}
}
