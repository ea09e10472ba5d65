// Package stopped reads and repairs the parts of a lane other than its log, without running the
// lane. Those parts are the state, the membership, and the Raft term and vote.
//
//   - [SnapshotFiles], [Rebuild], [OwnershipOf] and [StableFile.Check] change nothing, so they can
//     be used while a node is running on the directory. In that case, however, only the running
//     node can read the term and vote.
//   - [StableFile.Renew] replaces a lost term and vote, provided that the node is the only voter.
//   - [Recover] makes the node the only voter after the other nodes have been lost.
//
// The caller supplies the entries of the log. Package waltool uses this package to implement the
// operator's tools. ../DESIGN.md explains why these repairs are safe.
package stopped
