// Package kafkaconn connects a receiver to the brokers of one Kafka cluster. It queries topics and
// their leaders, offsets, leader epochs and the consumer group, and it fetches record batches as
// raw bytes. It never modifies anything in Kafka, and it does not depend on lanes or on the log.
//
// # Guarantees
//
//   - Every connection is closed when the context of its [Dialer] is done, and no request is sent
//     after that.
//   - Every query has a timeout. For [Client.Fetch], the timeout applies to inactivity instead of
//     the total duration, so that a transfer over a slow link can complete.
//   - A query about partitions is sent to their last known leaders, so callers must query the
//     metadata first. The result omits partitions that have no leader or whose leader does not
//     respond.
//   - A single response from a broker with stale metadata does not replace a known leader with an
//     older one.
//   - Every query about the consumer group looks up the coordinator again.
//
// [Client] and Dialer are safe for concurrent use. The caller owns the results.
package kafkaconn
