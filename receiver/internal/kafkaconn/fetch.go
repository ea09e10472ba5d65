package kafkaconn

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fetch sends a request to one broker. byID says that it has an id for each topic. The caller
// checks the response's error codes.
func (k *Client) Fetch(ctx context.Context, broker int32, req *kmsg.FetchRequest, byID bool) (*kmsg.FetchResponse, error) {
	var ask kmsg.Request = req
	if !byID {
		ask = fetchByName{req}
	}
	answer, err := k.request(ctx, broker, ask)
	if err != nil {
		return nil, err
	}
	resp, ok := answer.(*kmsg.FetchResponse)
	if !ok {
		return nil, fmt.Errorf("broker %d responded to a fetch request with an unexpected %T", broker, answer)
	}
	return resp, nil
}

// onDial is the context key of a func(), which the dialer calls if the request needs a connection.
type onDial struct{}

// request asks one broker. franz-go has one connection for a broker's fetches, and replaces it
// without an error if it has ended between two of them. Only the dialer sees that.
func (k *Client) request(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() == kmsg.Fetch.Int16() {
		ctx = context.WithValue(ctx, onDial{}, func() {
			k.mu.Lock()
			defer k.mu.Unlock()
			k.connected[broker] = time.Now()
		})
	}
	return k.client.Broker(int(broker)).Request(ctx, req)
}

// Connected returns when the newest connection for a broker's fetches was opened.
func (k *Client) Connected(broker int32) time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.connected[broker]
}

// fetchByName caps a request at the last version that names topics. It is for topics without an
// id.
type fetchByName struct{ *kmsg.FetchRequest }

const lastFetchByName = 12

func (fetchByName) MaxVersion() int16 { return lastFetchByName }

// TooLarge recognises a response beyond MaxResponse. franz-go exports no error for it.
func TooLarge(err error) bool { return strings.Contains(err.Error(), "exceeds BrokerMaxReadBytes") }

// fetchOnceBytes bounds one response to FetchOnce.
const fetchOnceBytes = 8 << 20

// FetchOnce fetches up to each bytes of every partition, without waiting for records. take
// gets the answered partitions one at a time.
func (k *Client) FetchOnce(
	ctx context.Context, from map[Key]int64, each int32, take func(Key, *kmsg.FetchResponseTopicPartition),
) error {
	begin := func() fetchByName {
		req := kmsg.NewPtrFetchRequest()
		req.MaxBytes = fetchOnceBytes
		return fetchByName{req}
	}
	add := func(req fetchByName, p Key, _ Leader) {
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.Partition, from[p], each
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			topic := kmsg.NewFetchRequestTopic()
			topic.Topic = p.Topic
			req.Topics = append(req.Topics, topic)
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, part)
	}
	keys := slices.SortedFunc(maps.Keys(from), CompareKeys)
	return eachLeader(ctx, k, keys, begin, add, func(resp *kmsg.FetchResponse) {
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				take(Key{t.Topic, t.Partitions[i].Partition}, &t.Partitions[i])
			}
		}
	})
}
