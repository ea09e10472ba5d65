// Package rate limits how fast a lane ingests records. ../../FETCHING.md explains the algorithm.
//
// A claim consumes one partition and has one [Bucket]. It obtains a [Grant] from [Limiter.Acquire],
// consumes records, and then calls [Limiter.Reconcile] once, so the limiter is never called for an
// individual record.
//
// # Guarantees
//
//   - [Limits] are enforced from the first second. The actual rate exceeds a limit by at most 3% in
//     any one second and 1% in any five seconds, or by one record if that is more.
//   - A record of any size is admitted, and its cost is charged afterward.
//   - A [Throttle] lowers the combined rate of the limiters that share it. It never raises a limit.
//   - A waiting claim notices a raised limit within one second.
//
// Limiter and Throttle are safe for concurrent use. A Bucket must be used with a single Limiter,
// whose lock protects it. Package receiver exports Limits and Throttle, so their fields and methods
// are part of the public API.
package rate
