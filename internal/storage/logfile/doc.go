// Package logfile knows the files of a log: frames, manifest, mark, names and lock.
//
// It is the layer below the live log (package wal) and the repair of a stopped one (package
// repair). Both use it to read a directory, so they agree on which bytes are torn or damaged.
//
//   - [TakeSurvey] compares names and sizes with manifest and mark. It changes nothing.
//   - A [Scanner] reads the frames of one segment. It returns only frames that pass their checks.
//   - [Survey.Classify] tells a torn tail from damage.
//   - [ManifestFile] and [MarkFile] write the two small files.
//
// The package starts no goroutine. Only ManifestFile is safe for concurrent use. wal/DESIGN.md
// shows the file formats.
package logfile
