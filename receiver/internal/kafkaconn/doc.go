// Package kafkaconn connects a receiver to the brokers of one cluster, and queries them: topics
// and their leaders, offsets, leader epochs, the consumer group, and record batches as bytes. It
// changes nothing in Kafka, and knows neither lanes nor the log.
//
// # Promises
//
//   - Every connection closes when the context of its [Dialer] ends. No request leaves after that.
//   - Every query has a time limit. For [Client.Fetch] the limit is on silence, so a slow link
//     gets the time that it needs.
//   - A query about partitions goes to their last known leaders, so query the metadata first. It
//     leaves out the partitions without a leader or an answer.
//   - One answer of a broker that lags behind does not replace a leader by an older one.
//   - A query about the group looks the coordinator up each time.
//
// [Client] and Dialer are safe for concurrent use. Results belong to the caller.
package kafkaconn
