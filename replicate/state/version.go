package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/record"
)

// VersionKey names the administrative value in lane 0 that holds the cluster's version.
const VersionKey = "version"

// Version is a minor version of Forebay. The upper 16 bits are the major number, so versions
// compare as integers.
//
// The cluster's version is the newest that all its nodes know. It never falls. Entries that need a
// newer version are not written.
type Version uint32

const (
	// First is the first release. It recorded no version.
	First Version = 0<<16 | 1
	v02   Version = 0<<16 | 2
	v03   Version = 0<<16 | 3
	v04   Version = 0<<16 | 4
	v05   Version = 0<<16 | 5
	v06   Version = 0<<16 | 6
	v07   Version = 0<<16 | 7
	// Newest is the version whose entries this program knows.
	Newest = v07
)

// String returns a text such as "0.2".
func (v Version) String() string { return fmt.Sprintf("%d.%d", v>>16, v&0xffff) }

// ParseVersion reads "0.2", and the text of a release such as "0.2.1".
func ParseVersion(text string) (Version, error) {
	var major, minor uint16
	if n, err := fmt.Sscanf(text, "%d.%d", &major, &minor); n != 2 {
		return 0, fmt.Errorf("invalid version %q: %w", text, err)
	}
	return Version(major)<<16 | Version(minor), nil
}

// ClusterVersion is the version that lane 0 has recorded. It is First if the value is missing or
// cannot be parsed.
func (s *State) ClusterVersion() Version {
	v, err := ParseVersion(s.values[VersionKey])
	if err != nil {
		return First
	}
	return v
}

// Agreed returns the version to record: the newest that all members know, but at least recorded.
func Agreed(recorded Version, members ...Version) Version {
	if len(members) == 0 {
		return recorded
	}
	return max(recorded, slices.Min(members))
}

// ErrTooNew says that an entry or a snapshot must wait until all nodes can read it.
var ErrTooNew = record.ErrTooNew

// Since returns the first version that can read an entry or a snapshot of the state. For entries
// it goes by the table in entries.go. A new version of an entry or of the snapshot needs a case
// here. See ../FORMATS.md.
func Since(data []byte) Version {
	if strings.HasPrefix(string(data[:min(len(data), 5)]), snapshotMagic) {
		switch data[len(snapshotMagic)] {
		case snapshotNumbered:
			return v02
		case snapshotHistory, snapshotLetters, snapshotReceipts:
			return v03
		case snapshotFingerprints, snapshotRuns:
			return v04
		case snapshotBackfills:
			return v05
		}
		return First
	}
	if len(data) == 0 {
		return First
	}
	if isCheckpoint(data) {
		return v07
	}
	if record.HasFingerprints(data) {
		return v04
	}
	if record.IsPosted(data) || (data[0] == tagDone && len(data) > 1 && data[1] == keepsVersion) {
		return v03
	}
	if k := kindByTag(data[0]); k != nil {
		return k.since
	}
	return First
}

// Allows returns an error that wraps ErrTooNew if a cluster at version v cannot read data. Only
// entries need the check, because a snapshot's version follows from the entries that made the
// state.
func (v Version) Allows(data []byte) error {
	since := Since(data)
	if since <= v {
		return nil
	}
	kind, _ := Describe(data)
	return fmt.Errorf("%w: the %q entry requires version %s on every node, but the cluster is at version %s; upgrade the remaining nodes first", ErrTooNew, kind, since, v)
}

// isNewer reports whether err means that a newer version wrote the data.
func isNewer(err error) bool {
	return errors.Is(err, ErrVersion) || errors.Is(err, record.ErrVersion)
}
