// Package stopped reads and repairs what a lane has besides its log, without running the lane.
// That is the state, the members, and Raft's term and vote.
//
//   - [SnapshotFiles], [Rebuild], [OwnershipOf] and [StableFile.Check] change nothing. A node may
//     run on the directory. But only that node can then read its term and vote.
//   - [StableFile.Renew] replaces a lost term and vote, if the node is the only voter.
//   - [Recover] makes the node the only voter, after the other nodes are lost.
//
// The caller supplies the log's entries. Package waltool calls this one for the operator's tools.
// ../DESIGN.md argues why these repairs are safe.
package stopped
