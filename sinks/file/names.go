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
	// These replace the batch number in the temporary name of a small file.
	tmpIdentity = "identity"
	tmpCursor   = "cursor"
	tmpList     = "files"
)

// openings counts the calls of Open in this process. See Sink.tmpName.
var openings atomic.Uint64

// tmpName returns the name of a temporary file. The node comes last, because it may contain a dash.
//
// Each opening has its own names, because a hung call can outlast its Sink. With a shared name, that
// call could publish a file that the next Sink is still writing.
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
	laneNumber, laneErr := strconv.ParseUint(parts[0], 10, 32)
	term, termErr := strconv.ParseUint(parts[2], 10, 64)
	return uint32(laneNumber), term, parts[3], laneErr == nil && termErr == nil
}

// stale reports whether a name is a temporary file that may be removed, because its writer can no
// longer publish it. Such a file belongs to this lane, and either to a lower term or to this term
// and node.
func stale(name string, id *sinks.Identity) bool {
	lane, term, node, ok := parseTmp(name)
	isOurOwn := term == id.Term && node == id.Node
	isInOurLane := ok && lane == id.Lane
	return isInOurLane && (term < id.Term || isOurOwn)
}
