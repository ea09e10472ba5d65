package kafkacheck

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/base/preflight"
)

// Member is a member of a classic consumer group.
type Member struct {
	// Instance is its group.instance.id, or "".
	Instance string
	ClientID string
	Host     string
}

// Group is what the brokers say about a consumer group.
type Group struct {
	Members []Member
	// LacksCoordinator is true if the cluster has never had a group, or is electing the coordinator.
	LacksCoordinator bool
}

// CheckGroup reports whether the user has Read on a group, and describes the group. scope names what
// an ACL must cover, such as "the group".
func (c *Cluster) CheckGroup(ctx context.Context, name, scope string, report preflight.Report) (found Group) {
	about := report.About("group %q", name)
	group, err := c.describeGroup(ctx, name)
	switch rights := Rights(group.AuthorizedOperations); {
	case errors.Is(err, kerr.GroupAuthorizationFailed), err == nil && len(rights.Lacks(Read)) > 0:
		about.Failf("permission denied: grant the user Read on %s", scope)
	case notCoordinator(err):
		about.Uncheckedf("the user can describe the group, but the Read permission cannot be checked because the group has no coordinator yet")
	case err != nil:
		about.Uncheckedf("cannot query the group coordinator: %v", err)
	case !rights.Known():
		about.Uncheckedf("the user can describe the group, but the brokers do not report whether the user has the Read permission")
	default:
		about.OKf("the user has the Read permission")
	}
	for _, m := range group.Members {
		member := Member{ClientID: m.ClientID, Host: m.ClientHost}
		if m.InstanceID != nil {
			member.Instance = *m.InstanceID
		}
		found.Members = append(found.Members, member)
	}
	found.LacksCoordinator = notCoordinator(err)
	return found
}

// Groups lists the groups that the user may describe. It skips a broker that does not respond.
func (c *Cluster) Groups(ctx context.Context) (names []string) {
	for _, b := range c.brokers {
		if resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, c.client.Broker(int(b.NodeID))); err == nil {
			for _, g := range resp.Groups {
				names = append(names, g.Group)
			}
		}
	}
	return names
}

func notCoordinator(err error) bool {
	return errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.CoordinatorLoadInProgress)
}

// describeGroup asks all brokers at once, and takes the answer of the coordinator.
func (c *Cluster) describeGroup(ctx context.Context, name string) (kmsg.DescribeGroupsResponseGroup, error) {
	type answer struct {
		group kmsg.DescribeGroupsResponseGroup
		err   error
	}
	answers := make(chan answer, len(c.brokers))
	for _, b := range c.brokers {
		go func() {
			group, err := askForGroup(ctx, c.client.Broker(int(b.NodeID)), name)
			answers <- answer{group, err}
		}()
	}
	var failure error = kerr.NotCoordinator
	for range c.brokers {
		switch a := <-answers; {
		case a.err == nil, errors.Is(a.err, kerr.GroupAuthorizationFailed):
			return a.group, a.err
		case !notCoordinator(a.err):
			failure = a.err
		}
	}
	return kmsg.DescribeGroupsResponseGroup{}, failure
}

// describeAnyGroup caps the request at the last version that tells the rights on an unused name.
type describeAnyGroup struct{ *kmsg.DescribeGroupsRequest }

func (describeAnyGroup) MaxVersion() int16 { return 5 }

func askForGroup(ctx context.Context, broker kmsg.Requestor, name string) (none kmsg.DescribeGroupsResponseGroup, _ error) {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups, req.IncludeAuthorizedOperations = []string{name}, true
	answer, err := broker.Request(ctx, describeAnyGroup{req})
	if err != nil {
		return none, err
	}
	resp, ok := answer.(*kmsg.DescribeGroupsResponse)
	if !ok || len(resp.Groups) != 1 {
		return none, errNoAnswer("group")
	}
	return resp.Groups[0], kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}

// CheckTransactions reports on the right to a transactional id. Kafka tells only whether the user
// may describe it, which Write implies. scope names what an ACL must cover.
func (c *Cluster) CheckTransactions(ctx context.Context, id, scope string, report preflight.Report) {
	about := report.About("transactional id %q", id)
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{id}
	resp, err := req.RequestWith(ctx, c)
	if err == nil && len(resp.TransactionStates) == 1 && resp.TransactionStates[0].ErrorCode == kerr.TransactionalIDAuthorizationFailed.Code {
		about.Failf("permission denied: grant the user Write on %s", scope)
		return
	}
	about.Uncheckedf("the Write permission cannot be checked without starting a transaction")
}
