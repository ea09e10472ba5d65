package receiver

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
)

// withoutRecords answers a fetch for a partition that has ten records.
func withoutRecords(req *kmsg.FetchRequest, code int16) *kmsg.FetchResponse {
	resp, part := req.ResponseKind().(*kmsg.FetchResponse), kmsg.NewFetchResponseTopicPartition()
	part.ErrorCode, part.HighWatermark, part.LastStableOffset = code, 10, 10
	resp.Topics = []kmsg.FetchResponseTopic{{Topic: req.Topics[0].Topic, TopicID: req.Topics[0].TopicID, Partitions: []kmsg.FetchResponseTopicPartition{part}}}
	return resp
}

func TestARereaderOutlastsWhatTheIntakeDoes(t *testing.T) {
	t.Parallel()
	failing := func(err *kerr.Error) func(*kmsg.FetchRequest, int64) *kmsg.FetchResponse {
		return func(req *kmsg.FetchRequest, n int64) *kmsg.FetchResponse {
			if n > 2 {
				return nil
			}
			return withoutRecords(req, err.Code)
		}
	}
	cases := map[string]struct {
		// answer gets the number of the fetch, and returns nil to let the broker answer it.
		answer func(req *kmsg.FetchRequest, n int64) *kmsg.FetchResponse
		want   error
	}{
		"a quota": {answer: func(req *kmsg.FetchRequest, n int64) *kmsg.FetchResponse {
			if n > 20 {
				return nil
			}
			resp := req.ResponseKind().(*kmsg.FetchResponse)
			resp.ThrottleMillis = 5
			return resp
		}},
		"tiered storage": {answer: func(req *kmsg.FetchRequest, _ int64) *kmsg.FetchResponse {
			if req.MaxWaitMillis > 1500 && req.MinBytes > 0 {
				return nil
			}
			return withoutRecords(req, 0)
		}},
		"a change of leader":   {answer: failing(kerr.NotLeaderForPartition)},
		"a missing permission": {answer: failing(kerr.TopicAuthorizationFailed), want: kerr.TopicAuthorizationFailed},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 1, "a")
			b.produce(numbered("a", 1, 0, 10)...)
			var fetches atomic.Int64
			b.k.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
				b.k.KeepControl()
				if resp := c.answer(req.(*kmsg.FetchRequest), fetches.Add(1)); resp != nil {
					return resp, nil, true
				}
				return nil, nil, false
			})
			r, err := NewRereader(t.Context(), b.config("a"), []string{"a"})
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			r.Patience = ElectionPatience
			var read int64
			next, err := r.ReadNext(t.Context(), record.Range{Topic: "a", Last: 9}, func(*record.Record) error {
				read++
				return nil
			})
			if !errors.Is(err, c.want) || next != read || (err == nil && read == 0) {
				t.Errorf("read %d records up to offset %d with the error %v, want the error %v", read, next, err, c.want)
			}
		})
	}
}
