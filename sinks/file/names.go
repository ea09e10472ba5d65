package file

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"forebay/sinks"
)

// Names in a sink's directory.
const (
	identityName = ".forebay.json"
	tmpPrefix    = ".tmp-"
	cursorPrefix = "cursor-"
	lanePrefix   = ".lane-"
	listPrefix   = ".files-"
	// hiddenCursorPrefix replaces cursorPrefix with Config.HideState.
	hiddenCursorPrefix = "." + cursorPrefix
	// These stand in place of the batch number in the temporary name of a small file.
	tmpIdentity = "identity"
	tmpCursor   = "cursor"
	tmpList     = "files"
)

// openings counts the calls of Open in this process. See Sink.tmpName.
var openings atomic.Uint64

// tmpName returns the name of a temporary file. The node comes last, because it may hold a dash.
//
// Each opening has its own names. A hung call can outlast its Sink value. With a shared name, it
// could publish a file that the next value is still writing.
func (s *Sink) tmpName(what string) string {
	return fmt.Sprintf("%s%d-%s.%d-%d-%s", tmpPrefix, s.id.Lane, what, s.opening, s.id.Term, s.id.Node)
}

// parseTmp reads what tmpName writes.
func parseTmp(name string) (lane uint32, term uint64, node string, ok bool) {
	rest, ok := strings.CutPrefix(name, tmpPrefix)
	parts := strings.SplitN(rest, "-", 4)
	if !ok || len(parts) != 4 {
		return 0, 0, "", false
	}
	l, err1 := strconv.ParseUint(parts[0], 10, 32)
	t, err2 := strconv.ParseUint(parts[2], 10, 64)
	return uint32(l), t, parts[3], err1 == nil && err2 == nil
}

// stale tells whether a name is a temporary file that may be removed. It must be of this lane, and
// either of a lower term or of this term and node. Its writer may no longer publish it.
func stale(name string, id *sinks.Identity) bool {
	lane, term, node, ok := parseTmp(name)
	return ok && lane == id.Lane && (term < id.Term || (term == id.Term && node == id.Node))
}
