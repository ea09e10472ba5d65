package receiver

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (k *kafka) findCoordinator(ctx context.Context) (*kmsg.FindCoordinatorResponse, error) {
	resp, err := askAnyBroker[*kmsg.FindCoordinatorResponse](ctx, k, queryTimeout, func() kmsg.Request {
		req := kmsg.NewPtrFindCoordinatorRequest()
		req.CoordinatorKey = k.group
		return req
	})
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("finding the group's coordinator: %w", err)
	}
	return resp, nil
}

// coordinator returns the address of the group's coordinator.
func (k *kafka) coordinator(ctx context.Context) (string, error) {
	found, err := k.findCoordinator(ctx)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(found.Host, strconv.Itoa(int(found.Port))), nil
}

// askCoordinator looks the group's coordinator up, and sends it a request. franz-go's own routing
// is not used, because it keeps sending these requests to a coordinator that is dead.
func askCoordinator[R kmsg.Response](ctx context.Context, k *kafka, limit time.Duration, req kmsg.Request) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var typed R
	found, err := k.findCoordinator(ctx)
	if err != nil {
		return typed, err
	}
	resp, err := k.client.Broker(int(found.NodeID)).Request(ctx, req)
	typed, _ = resp.(R)
	return typed, err
}

// offsetsOfOneGroup caps a request at the last version that names a single group.
type offsetsOfOneGroup struct{ *kmsg.OffsetFetchRequest }

func (offsetsOfOneGroup) MaxVersion() int16 { return 7 }
