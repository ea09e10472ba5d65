// Package faultfs is a FUSE file system for tests. On request, it discards unsynced changes in the
// same way as a power failure. It also injects faults according to rules, and records every change
// so that crash states can be reconstructed offline.
//
// # Durability
//
// A change is durable only if POSIX guarantees it:
//
//   - A file's content and size are durable after that file has been synced. fdatasync is
//     sufficient.
//   - A created, renamed or unlinked name is durable after its directory has been synced. A synced
//     file in an unsynced directory therefore disappears in a power failure.
//   - A rename within one directory is atomic. A rename between two directories requires a sync of
//     both.
//   - Modes and timestamps are durable immediately.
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
// The workload must run in a separate process. A process that memory-maps a file that it serves
// itself can deadlock, because a page fault may hold a resource that the server needs. Ordinary
// reads and writes from the serving process are safe.
//
// The kernel caches reads but not writes, so every write, sync and change of a name reaches this
// package during the system call. Reads that the page cache serves do not reach it, so [FS.Inject]
// drops that cache when a rule applies to reads. The kernel handles locks, and releases them when
// their process exits.
//
// # Not modeled
//
// The package does not model symbolic links, extended attributes, device files, moving a directory
// into another directory (EXDEV), RENAME_EXCHANGE or hole punching. Used space is calculated from
// file sizes, so a hole occupies as much space as data.
package faultfs
