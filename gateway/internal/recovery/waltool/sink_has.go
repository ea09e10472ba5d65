package waltool

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/replicate/state"
)

// SinkHas maps the name of a sink to the last batch that it has, as the operator says.
type SinkHas map[string]uint64

// refuseInCluster refuses to move cursors in one copy of a whole log. A recovery can move them,
// because it makes that copy the only one.
func (d SinkHas) refuseInCluster(others, lane string) error {
	return fmt.Errorf("%s, and --sink-has would change only this node's copy; nothing was changed. "+
		"Stop all nodes, and run `forebay operator recover -c FILE%s` on the node whose disk is most up to date. "+
		"That command shows how far each lane extends on the disk, and asks for confirmation. "+
		"Records received over HTTP that exist only on the other disks will be lost. "+
		"Add a --sink-has flag for every other sink or lane that is ahead. "+
		"Then start that node, move the data directories of the other nodes away, and start those nodes",
		others, d.flags(lane))
}

// knownTo refuses the name of a sink that the log does not know.
func (d SinkHas) knownTo(st *state.State) error {
	for name := range d {
		if _, ok := st.Sink(name); !ok {
			return UsageError{fmt.Errorf("--sink-has: the log has no sink named %q", name)}
		}
	}
	return nil
}

// flags writes a --sink-has for each sink, each after a space.
func (d SinkHas) flags(lane string) string {
	var flags strings.Builder
	for _, name := range slices.Sorted(maps.Keys(d)) {
		fmt.Fprintf(&flags, " --sink-has %s=%s-%d", name, lane, d[name])
	}
	return flags.String()
}
