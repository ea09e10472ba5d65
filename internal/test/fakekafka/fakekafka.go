// Package fakekafka works around defects in kfake, the in-process Kafka broker that the tests use.
package fakekafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// LimitRebalances ends each rebalance of the cluster after limit at the latest.
//
// kfake miscounts the joined members if a static member is replaced during its SyncGroup.
// The next rebalance then waits for its whole timeout, although all members have joined. A lane
// asks for a timeout of one minute.
func LimitRebalances(cluster *kfake.Cluster, limit time.Duration) {
	cluster.ControlKey(int16(kmsg.JoinGroup), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if join, ok := req.(*kmsg.JoinGroupRequest); ok {
			join.RebalanceTimeoutMillis = min(join.RebalanceTimeoutMillis, int32(limit.Milliseconds()))
		}
		return nil, nil, false
	})
}
