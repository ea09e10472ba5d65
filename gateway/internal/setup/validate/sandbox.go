package validate

import (
	"maps"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/internal/base/systemd"
)

// Lasting refuses a data directory or a destination that systemd deletes when the service stops.
// Writes succeed there, so nothing else would tell of the loss.
func Lasting(f *config.File, box systemd.Sandbox) error {
	return f.Check(nil, func(report config.Report) {
		if err := box.CheckLasting(f.Node.DataDir); err != nil {
			report("node.dataDir", "%v", err)
		}
		for _, name := range slices.Sorted(maps.Keys(f.Sinks)) {
			if err := box.CheckLasting(f.Sinks[name].Place().Path); err != nil {
				report(destinationKey(name, f.Sinks[name]), "%v", err)
			}
		}
	})
}
