// Package keep decides which of a lane's batches and snapshots are retained, when ingestion is
// paused, and which snapshot is sent to a follower. All of its functions are pure; package
// replicate acts on their results.
package keep
