// Package datadir manages a node's data directory: the lock, node.json and its backup copy, and the
// directories of the lanes. It does not read or write the files inside a lane's directory.
//
//   - [Open] locks the directory for a node, and [OpenStopped] locks it for an operator's command.
//   - [OpenLost] locks a directory whose node.json has to be rebuilt.
//   - [Check], [OwnerOf] and [Holder] change nothing, so they can be used while a node is running.
//
// replicate/FORMATS.md shows the layout of the directory and explains the order in which its files
// are written.
package datadir
