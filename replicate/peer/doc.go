// Package peer implements the network communication between the nodes of a cluster.
//
// # Guarantees
//
//   - A [Hub] has a single listener, which serves both the Raft traffic of all lanes
//     ([Hub.Transport]) and control calls ([Hub.Call], [Hub.Handle]).
//   - Every connection starts with a handshake in which both sides check the gateway name, the node
//     ID, the number of lanes, the protocol version and, with TLS, the certificate. Both sides log
//     a rejection once, together with its reason.
//   - Each Raft RPC is bound to the data directory (the incarnation) at the other end. A node whose
//     data directory was emptied cannot vote or count toward a majority until the lane's
//     configuration allows it.
//   - A call returns either a complete response or an error.
//   - No peer can cause unbounded memory use, an unbounded number of goroutines or an unbounded
//     wait. DESIGN.md lists the limits.
//   - [Decide] determines whether a node may form a cluster. It performs no I/O.
//
// # Concurrency
//
// All methods of [Hub] and [Transport] are safe for concurrent use. Every blocking method either
// accepts a context or has its own timeout. Close waits for all goroutines to exit, whereas
// [Hub.Abort] does not wait for any.
package peer
