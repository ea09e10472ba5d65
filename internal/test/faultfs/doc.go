// Package faultfs is a FUSE file system for tests. It can lose unsynced changes on command, as a
// power cut does. It also injects faults by rule, and records every change so that crash states
// can be made offline.
//
// # Durability
//
// Only what POSIX promises is durable:
//
//   - A file's bytes and size are durable after a sync of that file. fdatasync counts.
//   - A created, renamed or unlinked name is durable after a sync of its directory. So a synced
//     file in an unsynced directory is gone after a power cut.
//   - A rename within one directory is atomic. A rename between two needs a sync of both.
//   - Modes and times are durable at once.
//
// # Use
//
//	fs, err := faultfs.Mount(backing, mountpoint) // Linux, /dev/fuse, root
//	…start a child process that works in fs.Dir()…
//	fs.PowerCut()                                 // everything fails from here on
//	…kill the child and wait for it…
//	err = fs.Restore(ctx, faultfs.KeepTorn(seed))
//	…start it again…
//
// The workload must run in another process. A process can deadlock if it maps a file that it
// serves itself: a page fault may hold what the server needs. Plain reads and writes from the
// serving process are fine.
//
// The kernel caches reads but not writes. Every write, sync and change of a name reaches this
// package during the call. Reads from the page cache are not seen, so [FS.Inject] empties that
// cache for a rule on reads. The kernel handles locks, which end with their process.
//
// # Not modelled
//
// Symbolic links, extended attributes, device files, moving a directory into another directory
// (EXDEV), RENAME_EXCHANGE and hole punching. Space is counted by file size, so a hole takes as
// much as data.
package faultfs
