// Package rate caps how fast a lane takes records in. ../../FETCHING.md explains the method.
//
// A claim reads one partition, and has one [Bucket]. It gets a [Grant] from [Limiter.Acquire],
// takes records, and then calls [Limiter.Reconcile] once. Nothing is called per record.
//
// # Promises
//
//   - [Limits] hold from the first second on. The rate is at most 3 % higher in any second and 1 %
//     in any five, or one record if that is more.
//   - A record of any size passes, and is paid for afterwards.
//   - A [Throttle] lowers the joint rate of the limiters that share it. It never lifts a limit.
//   - A waiting claim notices a higher limit within a second.
//
// Limiter and Throttle are safe for concurrent use. A Bucket is used with one Limiter, whose lock
// guards it. Package receiver exports Limits and Throttle, so their fields and methods are public.
package rate
