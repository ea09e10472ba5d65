package receiver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"forebay/internal/base/retry"
	"forebay/receiver/internal/kafkaconn"
)

// rebalanceTimeout is how long Kafka waits for all members of a group to join again.
const rebalanceTimeout = 60 * time.Second

// group is this lane's membership in the consumer group. It has its own connection to the
// coordinator, so neither a fetch nor a fetch quota delays a heartbeat. It sends one request at a
// time.
type group struct {
	r     *Receiver
	kafka *kafkaconn.Client
	lead  LeadVerifier

	member      string // the id that Kafka gave; "" before the first join
	generation  int32
	static      bool // Kafka keeps the membership for the next joiner with this name
	coordinator *sarama.Broker
	address     string
	cancelConn  context.CancelFunc
	balance     *balancer
}

func newGroup(r *Receiver, k *kafkaconn.Client) *group {
	return &group{r: r, kafka: k, lead: r.lead, balance: &balancer{}}
}

// close ends the connection. A static member stays in the group for the lane's next leader. An
// ordinary member leaves.
func (g *group) close(ctx context.Context) {
	if g.coordinator != nil && !g.static && g.member != "" && ctx.Err() == nil {
		_ = g.call(ctx, leaveTimeout, func(b *sarama.Broker) error {
			req := &sarama.LeaveGroupRequest{GroupId: g.r.cfg.Group, MemberId: g.member}
			_, err := b.LeaveGroup(req)
			return err
		})
	}
	g.disconnect()
}

// leave leaves the group at once, even as a static member. If that fails, Kafka drops the member
// after its session timeout.
func (g *group) leave(ctx context.Context) {
	req := &sarama.LeaveGroupRequest{GroupId: g.r.cfg.Group, MemberId: g.member}
	if g.static {
		req.Version, req.Members = 3, []sarama.MemberIdentity{{MemberId: g.member, GroupInstanceId: g.r.cfg.instance()}}
	}
	_ = g.call(ctx, g.r.cfg.coordinatorTimeout(), func(b *sarama.Broker) error {
		_, err := b.LeaveGroup(req)
		return err
	})
	g.member = ""
}

const leaveTimeout = time.Second

func (g *group) disconnect() {
	if g.coordinator == nil {
		return
	}
	g.cancelConn()
	_ = g.coordinator.Close()
	g.coordinator = nil
}

// connect finds the coordinator and opens a connection to it, unless there is one.
func (g *group) connect(ctx context.Context) error {
	if g.coordinator != nil {
		return nil
	}
	address, err := g.kafka.Coordinator(ctx)
	if err != nil {
		return err
	}
	live, cancelConn := context.WithCancel(context.WithoutCancel(ctx))
	b := sarama.NewBroker(address)
	settings, err := g.r.cfg.sarama(live)
	if err == nil {
		err = b.Open(settings)
	}
	if err != nil {
		cancelConn()
		return fmt.Errorf("connecting to the group coordinator: %w", err)
	}
	g.coordinator, g.address, g.cancelConn = b, address, cancelConn
	return nil
}

// call sends one request to the coordinator. sarama's requests take no context, so call closes the
// connection when limit passes or ctx ends.
func (g *group) call(ctx context.Context, limit time.Duration, request func(*sarama.Broker) error) error {
	if err := g.connect(ctx); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	stop := context.AfterFunc(limited, g.cancelConn)
	err := request(g.coordinator)
	if login := g.r.cfg.Login; login != nil && errors.Is(err, sarama.ErrSASLAuthenticationFailed) {
		login.Refused()
	}
	if !stop() || err != nil {
		g.disconnect()
	}
	if err != nil && limited.Err() != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return fmt.Errorf("the group coordinator at %s did not respond within %v", g.address, limit)
	}
	return err
}

// beatsPerLookup is the time between two lookups of callWatched, in heartbeats.
const beatsPerLookup = 4

// callWatched is call for a request that waits for other members. A coordinator that hangs looks
// the same, so the request is given up as soon as Kafka names another coordinator.
func (g *group) callWatched(ctx context.Context, limit time.Duration, request func(*sarama.Broker) error) error {
	if err := g.connect(ctx); err != nil {
		return err
	}
	asked := g.address
	watched, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() {
		for retry.Sleep(watched, beatsPerLookup*g.r.cfg.Heartbeat) == nil {
			if now, err := g.kafka.Coordinator(watched); err == nil && now != asked {
				cancel(sarama.ErrNotCoordinatorForConsumer)
			}
		}
	})
	err := g.call(watched, limit, request)
	if err != nil && ctx.Err() == nil && watched.Err() != nil {
		return context.Cause(watched)
	}
	return err
}

// coordinatorMoved reports whether the coordinator must be looked up again.
func coordinatorMoved(err error) bool {
	return errors.Is(err, sarama.ErrNotCoordinatorForConsumer) ||
		errors.Is(err, sarama.ErrConsumerCoordinatorNotAvailable)
}

// transient reports whether an error goes away by itself.
func transient(err error) bool {
	return coordinatorMoved(err) || errors.Is(err, sarama.ErrOffsetsLoadInProgress) ||
		errors.Is(err, sarama.ErrRebalanceInProgress)
}

// join joins the group's next generation and returns this lane's partitions. It verifies the lead
// before each request, because a deposed leader would fence the current one.
func (g *group) join(ctx context.Context, topics []string) (map[string][]int32, error) {
	for attempt := 0; ; attempt++ {
		claims, err := g.joinOnce(ctx, topics)
		switch {
		case err == nil:
			return claims, nil
		case errors.Is(err, sarama.ErrMemberIdRequired): // the response carried our id
			continue
		case errors.Is(err, sarama.ErrUnknownMemberId), errors.Is(err, sarama.ErrIllegalGeneration):
			g.member = ""
		case coordinatorMoved(err):
			g.disconnect()
		case !transient(err):
			return nil, err
		}
		if attempt >= maxJoins {
			return nil, err
		}
		if err := retry.Sleep(ctx, backoff(attempt)); err != nil {
			return nil, err
		}
	}
}

// maxJoins is how often a join is retried before its error is returned.
const maxJoins = 5

func (g *group) joinOnce(ctx context.Context, topics []string) (map[string][]int32, error) {
	if err := g.connect(ctx); err != nil {
		return nil, err
	}
	data, err := json.Marshal(g.r.memberData())
	if err != nil {
		return nil, err
	}
	if err := g.lead.Verify(ctx); err != nil {
		return nil, err
	}
	cfg := &g.r.cfg
	req := sarama.NewJoinGroupRequest(cfg.protocol())
	req.GroupId, req.MemberId, req.ProtocolType = cfg.Group, g.member, "consumer"
	req.SessionTimeout = int32(cfg.SessionTimeout / time.Millisecond)
	req.RebalanceTimeout = int32(rebalanceTimeout / time.Millisecond)
	req.GroupInstanceId = cfg.instance()
	meta := &sarama.ConsumerGroupMemberMetadata{Topics: topics, UserData: data}
	if err := req.AddGroupProtocolMetadata(strategyName, meta); err != nil {
		return nil, err
	}
	var joined *sarama.JoinGroupResponse
	err = g.callWatched(ctx, rebalanceTimeout+cfg.RequestTimeout, func(b *sarama.Broker) (err error) {
		joined, err = b.JoinGroup(req)
		return err
	})
	if err != nil {
		return nil, err
	}
	// By now sarama has lowered the request's version to the broker's.
	g.static = req.GroupInstanceId != nil && req.Version >= 5
	if joined.MemberId != "" {
		g.member = joined.MemberId
	}
	if joined.Err != sarama.ErrNoError {
		return nil, joined.Err
	}
	if g.brokerAssigns(ctx, joined) {
		g.leave(ctx)
		return nil, errBrokerAssigns
	}
	g.generation = joined.GenerationId
	return g.sync(ctx, joined)
}

// errBrokerAssigns refuses a join that Kafka has accepted.
var errBrokerAssigns = errors.New("the group's members use group.protocol=consumer")

// brokerAssigns reports whether the joined group uses Kafka's new protocol. Such a group takes any
// member, and gives it partitions of the others. It has no leader.
func (g *group) brokerAssigns(ctx context.Context, joined *sarama.JoinGroupResponse) bool {
	if joined.LeaderId != "" {
		return false
	}
	// Kafka also names no leader if this very join has made the group classic again.
	now, err := g.kafka.Describe(ctx)
	return err != nil || now.Type != kafkaconn.Classic || len(now.Members) == 0
}

// sync receives this member's assignment. The group's leader also sends everyone's assignment.
func (g *group) sync(ctx context.Context, joined *sarama.JoinGroupResponse) (map[string][]int32, error) {
	cfg := &g.r.cfg
	req := &sarama.SyncGroupRequest{
		Version: 3, GroupId: cfg.Group, MemberId: g.member, GenerationId: g.generation,
		GroupInstanceId: cfg.instance(),
	}
	if joined.LeaderId == joined.MemberId {
		if err := g.assign(ctx, joined, req); err != nil {
			return nil, err
		}
	}
	var synced *sarama.SyncGroupResponse
	err := g.callWatched(ctx, cfg.RequestTimeout, func(b *sarama.Broker) (err error) {
		synced, err = b.SyncGroup(req)
		return err
	})
	if err != nil {
		return nil, err
	}
	if synced.Err != sarama.ErrNoError {
		return nil, synced.Err
	}
	if len(synced.MemberAssignment) == 0 {
		g.balance.assigned = assignmentData{}
		return nil, nil //nolint:nilnil // an empty assignment is valid
	}
	assigned, err := synced.GetMemberAssignment()
	if err != nil {
		return nil, fmt.Errorf("decoding the group assignment: %w", err)
	}
	g.balance.setAssignment(assigned.UserData)
	for _, partitions := range assigned.Topics {
		slices.Sort(partitions)
	}
	return assigned.Topics, nil
}

// assign adds every member's assignment to the request.
func (g *group) assign(ctx context.Context, joined *sarama.JoinGroupResponse, req *sarama.SyncGroupRequest) error {
	members, err := joined.GetMembers()
	if err != nil {
		return fmt.Errorf("decoding the metadata of the group's members: %w", err)
	}
	var names []string
	for _, m := range members {
		names = append(names, m.Topics...)
	}
	slices.Sort(names)
	topo, err := g.kafka.Metadata(ctx, slices.Compact(names))
	if err != nil {
		return fmt.Errorf("fetching metadata for the group's topics: %w", err)
	}
	partitions := make(map[string][]int32, len(topo.Topics))
	for name, m := range topo.Topics {
		partitions[name] = m.Partitions
	}
	plan, planned := distribute(members, partitions)
	for _, id := range sortedKeys(members) {
		unread := unreadBy(members[id], partitions)
		data, err := json.Marshal(assignmentData{Of: planned, Unread: unread})
		if err != nil {
			return err
		}
		assignment := &sarama.ConsumerGroupMemberAssignment{}
		if topics := plan[id]; len(topics) > 0 || len(unread) > 0 {
			assignment.Topics, assignment.UserData = topics, data
		}
		if err := req.AddGroupAssignmentMember(id, assignment); err != nil {
			return fmt.Errorf("encoding the group assignment: %w", err)
		}
	}
	return nil
}

// heartbeat keeps the membership alive. Its error says whether the member must rejoin.
func (g *group) heartbeat(ctx context.Context) error {
	cfg := &g.r.cfg
	var resp *sarama.HeartbeatResponse
	err := g.call(ctx, cfg.coordinatorTimeout(), func(b *sarama.Broker) (err error) {
		resp, err = b.Heartbeat(&sarama.HeartbeatRequest{
			Version: 3, GroupId: cfg.Group, MemberId: g.member, GenerationId: g.generation,
			GroupInstanceId: cfg.instance(),
		})
		return err
	})
	if err != nil {
		return err
	}
	return g.check(resp.Err)
}

// check converts an error code to an error. It disconnects if the coordinator has moved.
func (g *group) check(answer sarama.KError) error {
	if answer == sarama.ErrNoError {
		return nil
	}
	if coordinatorMoved(answer) {
		g.disconnect()
	}
	return answer
}

// commit sends offsets, and returns the first error of any partition.
func (g *group) commit(ctx context.Context, offsets map[key]progress, pulse string) error {
	cfg := &g.r.cfg
	req := &sarama.OffsetCommitRequest{
		Version: 7, ConsumerGroup: cfg.Group, ConsumerID: g.member,
		ConsumerGroupGeneration: g.generation, GroupInstanceId: cfg.instance(), RetentionTime: -1,
	}
	for k, p := range offsets {
		req.AddBlockWithLeaderEpoch(k.Topic, k.Partition, p.next, -1, sarama.ReceiveTime, p.metadata(pulse))
	}
	var resp *sarama.OffsetCommitResponse
	err := g.call(ctx, cfg.coordinatorTimeout(), func(b *sarama.Broker) (err error) {
		resp, err = b.CommitOffset(req)
		return err
	})
	if err != nil {
		return err
	}
	var failed error
	for _, partitions := range resp.Errors {
		for _, answer := range partitions {
			if failed == nil {
				failed = g.check(answer)
			}
		}
	}
	return failed
}
