// Package datadir owns a node's data directory: the lock, node.json and its copy, and the lanes'
// folders. It does not read or write a lane's files.
//
//   - [Open] holds the directory for a node, and [OpenStopped] for an operator's command.
//   - [OpenLost] holds a directory whose node.json must be rebuilt.
//   - [Check], [OwnerOf] and [Holder] change nothing. A node may run meanwhile.
//
// replicate/FORMATS.md shows the layout, and explains the order of the writes.
package datadir
