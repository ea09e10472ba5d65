package control

import (
	"context"
	"fmt"
	"slices"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
)

var previewResume = forward.New("previewResume", sinkLane.previewResume)

// A dry run must not apply a changed mapping, so it cannot ask the destination with that mapping.
const checkedWithPreviousMapping = "The dry run checked the destination with the sink's previous mapping. " +
	"Resuming repeats the check with the changed mapping, and can have a different result."

// resumeOutlook is the state that a resume would find in one lane.
type resumeOutlook struct {
	Paused   bool   `json:"paused,omitempty"`
	Detached bool   `json:"detached,omitempty"`
	Rewound  bool   `json:"rewound,omitempty"`
	Batches  uint64 `json:"batches,omitempty"`
	// Missing describes the losses that have stopped the sink.
	Missing []string `json:"missing,omitempty"`
	// MissedDeletes is as in api.Sink.
	MissedDeletes *api.TombstoneDeadline `json:"missedDeletes,omitempty"`
}

// PreviewResume reports what ResumeSink would do, or returns the error with which it would fail.
// It changes nothing.
func (ops *Sinks) PreviewResume(ctx context.Context, name string, accepts api.SinkResumption) (none api.ResumePreview, _ error) {
	all, err := ops.outlookOfAllLanes(ctx, name)
	if err != nil {
		return none, err
	}
	preview := api.ResumePreview{Sink: name, DryRun: true, Paused: all.Paused, Batches: all.Batches, FromKafka: all.Detached, Warnings: []string{}}
	mapping := ops.Mappings.preview(ctx, name)
	preview.NewMapping = mapping.changed
	switch {
	case all.Rewound:
		report, err := ops.InAllLanes(name).CheckRelease(ctx, accepts, mapping.rejected)
		if err != nil && mapping.changed {
			return none, fmt.Errorf("%w. %s", err, checkedWithPreviousMapping)
		}
		if err != nil {
			return none, err
		}
		preview.Warnings = append(preview.Warnings, report.Warnings...)
		if mapping.changed {
			preview.Warnings = append(preview.Warnings, checkedWithPreviousMapping)
		}
	case accepts.AcceptMissing && len(all.Missing) == 0 && all.MissedDeletes != nil:
		all.Missing, all.MissedDeletes = []string{all.MissedDeletes.Missed(name)}, nil
	case accepts.AcceptMissing && len(all.Missing) == 0:
		return none, errNothingMissing(name)
	case mapping.rejected != nil:
		preview.Warnings = append(preview.Warnings, "The mapping in the configuration file would not be applied: "+api.OneLine(mapping.rejected))
	}
	if all.MissedDeletes != nil {
		return none, errMissedDeletes("sink "+name+" can be resumed", name, all.MissedDeletes)
	}
	if mapping.elsewhere != nil {
		preview.Warnings = append(preview.Warnings, "The nodes might not apply the same mapping: "+api.OneLine(mapping.elsewhere))
	}
	for _, reason := range all.Missing {
		if accepts.AcceptMissing {
			preview.Warnings = append(preview.Warnings, "This loss would be accepted: "+reason)
		} else if !all.Rewound {
			preview.Warnings = append(preview.Warnings, "The sink would stop again, unless you have fixed this since its last attempt: "+reason)
		}
	}
	return preview, nil
}

func (ops *Sinks) outlookOfAllLanes(ctx context.Context, name string) (all resumeOutlook, _ error) {
	if _, err := ops.Lanes.At(0); err != nil {
		return all, err
	}
	for k := range uint32(len(ops.Lanes.All())) {
		lane, err := previewResume.Retry(ctx, ops.router(), k, name)
		if err != nil {
			return all, err
		}
		all.Paused = all.Paused || lane.Paused
		all.Detached = all.Detached || lane.Detached
		all.Rewound = all.Rewound || lane.Rewound
		all.MissedDeletes = all.MissedDeletes.Earlier(lane.MissedDeletes)
		all.Batches += lane.Batches
		all.Missing = append(all.Missing, lane.Missing...)
	}
	slices.Sort(all.Missing)
	all.Missing = slices.Compact(all.Missing)
	return all, nil
}

func (local sinkLane) previewResume(_ context.Context, name string) (none resumeOutlook, _ error) {
	lane, _, err := local.Leading()
	if err != nil {
		return none, err
	}
	sink, known := lane.Sink(name)
	if !known {
		return none, unknownSink(lane, name)
	}
	outlook := resumeOutlook{
		Paused:   sink.Paused,
		Detached: sink.Detached,
		Rewound:  destinations.ModeOf(lane, sink) == destinations.Rewound,
		Missing:  local.Destinations.Missing(name),

		MissedDeletes: backfill.MissedDeletes(lane, name),
	}
	if !sink.Detached { // the log keeps no batches for a detached sink
		outlook.Batches = sink.Behind
	}
	return outlook, nil
}
