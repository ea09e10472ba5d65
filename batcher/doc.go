// Package batcher cuts a lane's log into batches and delivers every batch to every sink. It runs on
// the lane's leader, which creates one [Batcher] per term.
//
// # Guarantees
//
//   - Batches are cut at multiples of the interval, or earlier when a limit is reached. While there
//     are no records, the batcher cuts nothing, proposes nothing and runs no cut timer.
//   - Each sink receives every batch in order, starting at its cursor. With Concurrency, a sink
//     prepares several batches at once but still makes them durable one at a time.
//   - A batch is retried until the sink has received it and the log has recorded the delivery in a
//     done entry. retry_wait.go determines the delay between attempts.
//   - A sink never waits for another sink, and cutting a batch never waits for a sink.
//   - A refused record is excluded from a batch only after the log has recorded the refusal. The
//     sink's [Policy] determines whether the record may be excluded.
//   - Nothing is proposed after the context of [Batcher.Run] is done, or after the log has returned
//     [record.ErrLeadLost].
//   - Records are streamed from the log to the sink, so no batch is kept in memory. The delivery
//     history has a bounded size.
//
// # Concurrency
//
// Call Run only once. All other methods may be called at any time from any goroutine. A sink's code
// is called from one goroutine at a time, unless the sink uses Concurrency or Speculation. In that
// case, Deliver may run concurrently with other calls to Deliver and with Advanced.
package batcher
