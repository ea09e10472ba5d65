package waltool

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"

	"forebay/internal/base/hint"
	"forebay/internal/storage/datadir"
)

// LaneFolders lists lane 0, and the other lanes that have a folder beside the target's.
func (t *Target) LaneFolders() []uint32 {
	lanes := []uint32{0}
	entries, _ := os.ReadDir(datadir.LanesPath(t.dataDir())) // opening lane 0 tells what is wrong
	for _, e := range entries {
		if k, err := strconv.ParseUint(e.Name(), 10, 32); err == nil && k > 0 {
			lanes = append(lanes, uint32(k))
		}
	}
	return lanes
}

// AllLanes turns the target of lane 0 into one for each lane, in order. It includes the lanes that
// the log counts, and whose folders are gone.
func (t *Target) AllLanes() []Target {
	lanes := t.LaneFolders()
	if v, err := openView(t.Dir); err == nil { // otherwise reading lane 0 tells what is wrong
		for k := range v.Form.Lanes {
			lanes = append(lanes, k)
		}
	}
	slices.Sort(lanes)
	targets := []Target{*t}
	for _, k := range slices.Compact(lanes)[1:] {
		other := *t
		other.Lane, other.Dir, other.Flags = k, datadir.LanePath(t.dataDir(), k), fmt.Sprintf("%s --lane %d", t.Flags, k)
		targets = append(targets, other)
	}
	return targets
}

// Verifications is the result of VerifyLanes. `wal verify -o json` prints it. The embedded fields
// describe the first lane, but Damage, Torn, Unread, Next and Seconds cover all lanes.
type Verifications struct {
	Verification
	// Lanes is empty if only one was verified.
	Lanes []LaneVerification `json:"lanes,omitempty"`
}

// LaneVerification is the result for one lane.
type LaneVerification struct {
	Lane uint32 `json:"lane"`
	*Verification
}

// VerifyLanes verifies each lane. Among several, one that cannot be opened counts as damaged, so
// that it does not hide the others.
func VerifyLanes(ctx context.Context, lanes []Target, m Meter) (*Verifications, error) {
	all := &Verifications{}
	for i, at := range lanes {
		v, err := Verify(ctx, at, m)
		if err != nil && (len(lanes) == 1 || ctx.Err() != nil) {
			return nil, err
		}
		if err != nil {
			v = &Verification{Dir: at.Dir, Damage: []string{fmt.Sprintf("lane %d cannot be read: %v", at.Lane, inLane(err, at.Lane))}}
		}
		if len(lanes) > 1 {
			for n, advice := range v.Next {
				v.Next[n] = hint.WithLane(advice, at.Lane)
			}
			all.Lanes = append(all.Lanes, LaneVerification{at.Lane, v})
		}
		if i == 0 {
			all.Verification = *v
			continue
		}
		all.Damage, all.Unread, all.Next = joined(all.Damage, v.Damage), joined(all.Unread, v.Unread), joined(all.Next, v.Next)
		all.Torn, all.Seconds = cmp.Or(all.Torn, v.Torn), all.Seconds+v.Seconds
	}
	return all, nil
}

// joined appends the lines that are new. What concerns the whole directory comes with each lane.
func joined(lines, more []string) []string {
	fresh := slices.DeleteFunc(slices.Clone(more), func(line string) bool { return slices.Contains(lines, line) })
	return append(slices.Clip(lines), fresh...)
}
