package kafkaconn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/base/retry"
)

// GroupQueryTimeout bounds a query about the group. Without an answer the join goes ahead.
const GroupQueryTimeout = 2 * time.Second

// CommitMetadata queries the texts that the group has committed with its offsets, in all topics.
func (k *Client) CommitMetadata(ctx context.Context) ([]string, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group = k.group // naming no topic asks for all
	resp, err := k.fetchOffsets(ctx, GroupQueryTimeout, req)
	if err != nil {
		return nil, err
	}
	var texts []string
	for _, t := range resp.Topics {
		for _, part := range t.Partitions {
			if part.Metadata != nil {
				texts = append(texts, *part.Metadata)
			}
		}
	}
	return texts, nil
}

func (k *Client) findCoordinator(ctx context.Context) (*kmsg.FindCoordinatorResponse, error) {
	resp, err := askAnyBroker[*kmsg.FindCoordinatorResponse](ctx, k, queryTimeout, func() kmsg.Request {
		req := kmsg.NewPtrFindCoordinatorRequest()
		req.CoordinatorKey = k.group
		return req
	})
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("finding the group coordinator: %w", err)
	}
	return resp, nil
}

// Coordinator returns the address of the group's coordinator.
func (k *Client) Coordinator(ctx context.Context) (string, error) {
	found, err := k.findCoordinator(ctx)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(found.Host, strconv.Itoa(int(found.Port))), nil
}

// coordinatorPause is the wait before a query about the group is repeated. It is short and does
// not grow, because a first start waits for Kafka's first coordinator here.
const coordinatorPause = 50 * time.Millisecond

// askCoordinator looks the group's coordinator up, and sends it a request. franz-go's own routing
// is not used, because it keeps sending these requests to a coordinator that is dead.
//
// code returns a response's error code. A temporary error is retried for GroupQueryTimeout. A
// lookup that no broker answers is not retried, because the client has retried it already.
func askCoordinator[R kmsg.Response](
	ctx context.Context, k *Client, limit time.Duration, req kmsg.Request, code func(R) int16,
) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for began := time.Now(); ; {
		var typed R
		found, err := k.findCoordinator(ctx)
		again := kerr.IsRetriable(err)
		if err == nil {
			var resp kmsg.Response
			resp, err = k.client.Broker(int(found.NodeID)).Request(ctx, req)
			typed, _ = resp.(R)
			if err == nil {
				err = kerr.ErrorForCode(code(typed))
			}
			again = MayPass(err)
		}
		if !again || time.Since(began) > GroupQueryTimeout || retry.Sleep(ctx, coordinatorPause) != nil {
			return typed, err
		}
	}
}

// MayPass reports whether a query that failed is worth repeating.
func MayPass(err error) bool {
	var network net.Error
	return kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err) || errors.Is(err, io.EOF) ||
		errors.As(err, &network)
}

// fetchOffsets sends a query of the group's offsets.
func (k *Client) fetchOffsets(ctx context.Context, limit time.Duration, req *kmsg.OffsetFetchRequest) (*kmsg.OffsetFetchResponse, error) {
	return askCoordinator(ctx, k, limit, offsetsOfOneGroup{req}, func(resp *kmsg.OffsetFetchResponse) int16 {
		return resp.ErrorCode
	})
}

// offsetsOfOneGroup caps a request at the last version that names a single group.
type offsetsOfOneGroup struct{ *kmsg.OffsetFetchRequest }

func (offsetsOfOneGroup) MaxVersion() int16 { return 7 }
