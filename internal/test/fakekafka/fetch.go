package fakekafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AnswerFetch answers a fetch like a broker that has lost its sessions and has no slot for
// another. fill completes the answer for each partition.
func AnswerFetch(req *kmsg.FetchRequest, fill func(offset int64, part *kmsg.FetchResponseTopicPartition)) *kmsg.FetchResponse {
	resp := kmsg.NewPtrFetchResponse()
	resp.Version = req.Version
	if req.SessionEpoch > 0 {
		resp.ErrorCode = kerr.FetchSessionIDNotFound.Code
		return resp
	}
	for _, topic := range req.Topics {
		out := kmsg.FetchResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
		for _, asked := range topic.Partitions {
			part := kmsg.NewFetchResponseTopicPartition()
			part.Partition = asked.Partition
			fill(asked.FetchOffset, &part)
			out.Partitions = append(out.Partitions, part)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// PreferFollower has the other brokers answer each fetch from a rack with that follower, and
// without records. kfake itself ignores racks.
func PreferFollower(cluster *kfake.Cluster, rack string, follower int32) {
	cluster.ControlKey(int16(kmsg.Fetch), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		req, ok := kreq.(*kmsg.FetchRequest)
		if !ok || req.Rack != rack || cluster.CurrentNode() == follower {
			return nil, nil, false
		}
		return AnswerFetch(req, func(offset int64, part *kmsg.FetchResponseTopicPartition) {
			part.HighWatermark, part.PreferredReadReplica = offset, follower
		}), nil, true
	})
}
