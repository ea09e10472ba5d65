// Package logfile defines the files of a log: the frames in its segments, the manifest, the sync
// mark, the file names and the lock.
//
// It is the layer below both the live log (package wal) and the repair of a stopped log (package
// repair). Because both read a directory through this package, they always agree on which bytes are
// torn and which are damaged.
//
//   - [TakeSurvey] compares the names and sizes of the files with the manifest and the mark, and
//     changes nothing.
//   - A [Scanner] reads the frames of one segment, and returns only frames that pass their checks.
//   - [Survey.Classify] distinguishes a torn tail from damage.
//   - [ManifestFile] and [MarkFile] write the manifest and the mark.
//
// The package starts no goroutines. Only ManifestFile is safe for concurrent use. wal/DESIGN.md
// shows the file formats.
package logfile
