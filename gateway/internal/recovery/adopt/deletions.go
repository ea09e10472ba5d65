package adopt

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/deletions"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/replicate/state"
)

// ReadDeletions reads a file that `forebay deletions export` has written.
func ReadDeletions(path string) (*api.Deletions, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	exported := new(api.Deletions)
	if err := json.Unmarshal(bytes.TrimPrefix(text, []byte("\uFEFF")), exported); err != nil || exported.Format == 0 {
		return nil, fmt.Errorf("%s is not the output of `forebay deletions export`: %w", path, cmp.Or(err, errors.New(`it has no field "format"`)))
	}
	if exported.Format != api.DeletionsFormat {
		return nil, fmt.Errorf("%s has format %d, which requires a newer version of Forebay", path, exported.Format)
	}
	for _, s := range exported.Sinks {
		for _, d := range s.Deletions {
			if err := deletions.Validate(d); err != nil {
				return nil, fmt.Errorf("%s: sink %s: %w", path, s.Sink, err)
			}
		}
	}
	return exported, nil
}

// keepDeletions carries over the deletions of the present log and of the export.
func (p *planner) keepDeletions() error {
	var all []api.SinkDeletions
	for _, s := range p.Sinks {
		for _, st := range p.present.lanes {
			stored, err := deletions.Read(st, s.Name)
			if err != nil {
				return err
			}
			all = append(all, api.SinkDeletions{Sink: s.Name, Deletions: stored.All()})
		}
	}
	if p.exported != nil {
		all = append(all, p.exported.Sinks...)
	} else if !p.presentIsUsable() {
		p.Advice = append(p.Advice, "Accepted deletions are stored only in the log. If the old log had any that this data directory lacks, "+
			"add --deletions with the file from `forebay deletions export`. Without that file, a redelivery can restore rows that were deleted on purpose, "+
			"so run `forebay audit --accept-deleted` again before any repair.")
	}
	return p.addDeletions(all)
}

func (p *Plan) addDeletions(all []api.SinkDeletions) error {
	for _, of := range all {
		i := slices.IndexFunc(p.Sinks, func(s SinkPlan) bool { return s.Name == of.Sink })
		if i < 0 {
			return fmt.Errorf("the export has deletions of sink %s, which is not configured: correct the name in the export, or remove that entry", of.Sink)
		}
		s := &p.Sinks[i]
		s.Deletions = deletions.Merge(slices.Concat(s.Deletions, of.Deletions))
	}
	for i := range p.Sinks {
		for lane := range p.Lanes {
			if _, err := p.deletionValues(&p.Sinks[i], lane); err != nil {
				return err
			}
		}
	}
	return nil
}

// deletionValues returns the entries that store a sink's deletions in one of the new lanes.
func (p *Plan) deletionValues(s *SinkPlan, lane uint32) ([]state.Set, error) {
	stored := deletions.Empty(s.Name)
	for _, d := range s.Deletions {
		own := deletions.Only(d, func(in positions.Partition) bool { return backfill.LaneOf(in, p.Lanes) == lane })
		if lane > 0 && len(own.Partitions) == 0 {
			continue
		}
		if err := stored.Add(own); err != nil {
			return nil, fmt.Errorf("the deletions of sink %s do not fit into %d lanes: %w", s.Name, p.Lanes, err)
		}
	}
	return stored.Entries(), nil
}
