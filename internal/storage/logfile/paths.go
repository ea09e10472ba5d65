package logfile

import (
	"fmt"
	"path/filepath"
	"strconv"
)

// MaxSegmentSize is the largest size that can be configured for a segment, in bytes.
const MaxSegmentSize = 1 << 30

// The names in a log's directory.
const (
	LockName     = "lock"
	MarkName     = "mark"
	ManifestName = "segments"
	SegmentsDir  = "log"
	TempSuffix   = ".tmp"
)

// Paths are the paths of a log's directory and of the files in it.
type Paths struct{ Dir, Lock, Mark, Manifest, Segments string }

// PathsOf returns the paths of the log in dir.
func PathsOf(dir string) Paths {
	return Paths{
		Dir: dir, Lock: filepath.Join(dir, LockName), Mark: filepath.Join(dir, MarkName),
		Manifest: filepath.Join(dir, ManifestName), Segments: filepath.Join(dir, SegmentsDir),
	}
}

// SegmentName returns the file name of the segment that begins with entry first.
func SegmentName(first uint64) string { return fmt.Sprintf("%020d", first) }

// RelSegment is the path of a segment, relative to the log's directory.
func RelSegment(first uint64) string { return filepath.Join(SegmentsDir, SegmentName(first)) }

// Segment returns the path of the segment that begins with entry first.
func (p Paths) Segment(first uint64) string { return filepath.Join(p.Segments, SegmentName(first)) }

// ParseSegment returns the index in a segment's name.
func ParseSegment(name string) (uint64, bool) {
	if len(name) != 20 {
		return 0, false
	}
	first, err := strconv.ParseUint(name, 10, 64)
	return first, err == nil && first > 0
}
