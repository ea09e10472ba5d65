package reader

import "forebay/internal/readback"

// snapshotFlags describes a snapshot event that keeps the stored version. Such an event contains the
// whole row of its source, even with absent = "keep".
func (r *trial) snapshotFlags() readback.WriteFlags {
	flags := readback.KeepsVersion | readback.Unordered
	if len(r.layout.Target.Preserve) == 0 {
		flags |= readback.Whole
	}
	return flags
}
