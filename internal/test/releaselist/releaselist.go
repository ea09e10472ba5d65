// Package releaselist reads releases.txt, the list of Forebay's releases. The script .ci/api reads
// the same file.
package releaselist

import (
	_ "embed"
	"fmt"
	"strings"

	"forebay/replicate/state"
)

//go:embed releases.txt
var list string

// Release is an earlier version of Forebay.
type Release struct {
	// Version has three numbers, such as "0.3.0". Minor has the first two.
	Version string
	Minor   state.Version
	// Commit is the full hash.
	Commit string
}

// All returns the releases, oldest first. It panics if the file is malformed.
func All() []Release {
	var all []Release
	for line := range strings.Lines(list) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		minor, err := state.ParseVersion(fields[0])
		if err != nil || len(fields) != 2 {
			panic(fmt.Sprintf("releases.txt: %q is not a version and a commit", line))
		}
		all = append(all, Release{Version: fields[0], Minor: minor, Commit: fields[1]})
	}
	return all
}

// Last returns the newest release.
func Last() Release {
	all := All()
	return all[len(all)-1]
}
