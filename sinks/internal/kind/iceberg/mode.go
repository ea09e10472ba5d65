package iceberg

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/upsert"
)

// Deletes specifies how an upsert removes stored rows.
type Deletes string

// These are the values of Deletes. The empty value means ByPosition.
const (
	ByPosition Deletes = "position"
	ByRewrite  Deletes = "rewrite"
)

// SetGatherTime records the sink's gather.time, and whether the configuration sets it explicitly.
func (s *Settings) SetGatherTime(wait sinks.Duration, stated bool) {
	s.GatherTime = wait
	s.GatherStated = stated
}

func (s *Settings) validateDeletes(report setting.Report) {
	if s.Deletes == "" {
		return
	}
	boundsCopies := s.GatherStated && s.GatherTime != 0 && s.KeepSnapshots != 0
	switch {
	case !s.Upserts():
		report("deletes", `requires mode = "upsert"`)
	case s.Deletes == ByRewrite && !boundsCopies:
		report("deletes", `"rewrite" requires the sink's gather.time and keepSnapshots, `+
			`because each commit may copy the entire table and every snapshot retains its copy; set them to values such as "1h" and "6h"`)
	default:
		setting.OneOf(report, "deletes", s.Deletes, ByPosition, ByRewrite)
	}
}

func (s *Settings) copyWarnings() []string {
	if s.Deletes != ByRewrite || s.GatherTime == 0 {
		return nil
	}
	copies := (s.KeepSnapshots-1)/s.GatherTime + 1
	return []string{fmt.Sprintf(`with deletes = "rewrite", the old snapshots of each lane may use up to %d times the table's size in storage; `+
		"to reduce this, increase gather.time or decrease keepSnapshots", copies)}
}

func (s *Settings) ownerFormat() int {
	if s.Upserts() {
		return state.UpsertFormat
	}
	return state.MarksFormat
}

var (
	errHistory = errors.New("cannot upsert: the table contains several rows for one key, or rows for delete events, which happens when change events were appended. " +
		"Delivery is on hold until you correct the key, upsert into a new table, or reduce the table to the latest row of each key that is not deleted")
	errKeyed = errors.New("cannot append: the table has one row per key, and appending would create duplicate keys. " +
		`Delivery is on hold until you set mode = "upsert", or unset the table property ` + state.KeyProperty + " to append from now on")
)

// checkAppends prevents a sink that appends from writing to a table of upserts.
func (s *Sink) checkAppends(v *state.View) error {
	if !s.settings.Upserts() && v.Properties[state.KeyProperty] != "" {
		return datafile.Unfit(errKeyed)
	}
	return nil
}

// claimKey verifies that the stored rows are unique before the first upsert with a given key, and
// records the result in the table.
func (s *Sink) claimKey(ctx context.Context, v *state.View) (*state.View, error) {
	if !s.settings.Upserts() {
		return v, nil
	}
	for try := 1; v.Shape() != nil; try++ {
		key, err := s.checkKey(ctx, v)
		if err != nil || key == v.Properties[state.KeyProperty] {
			return v, s.table.wrap(err)
		}
		claim := catalog.SetProperties(map[string]string{state.KeyProperty: key})
		m, err := s.table.catalog.Commit(ctx, []catalog.Requirement{v.SameTable(), v.SameMain()}, []catalog.Update{claim})
		if err == nil {
			return s.table.viewOfAll(m)
		}
		if !errors.Is(err, catalog.ErrConflict) || try == maxCommits {
			return nil, err
		}
		if v, err = s.table.load(ctx); err != nil {
			return nil, err
		}
	}
	return v, nil
}

// checkKey returns the value for [state.KeyProperty]. It reads the rows only if the table has a
// different value.
func (s *Sink) checkKey(ctx context.Context, v *state.View) (string, error) {
	keys, err := s.rows.Keys(v.Shape())
	if err != nil {
		return "", err
	}
	key := strings.ReplaceAll(fmt.Sprint(keys.KeyIDs()), " ", ",")
	if key == v.Properties[state.KeyProperty] {
		return key, nil
	}
	stored, err := s.table.files.StoredRows(ctx, v, keys)
	if err != nil {
		return "", err
	}
	history, err := upsert.IsHistory(ctx, s.table.pool, stored.UpsertFiles(), keys)
	if history {
		return "", datafile.Unfit(errHistory)
	}
	return key, err
}
