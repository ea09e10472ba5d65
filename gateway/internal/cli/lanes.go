package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"forebay/internal/api"
)

// laneFlag is --lane of a command that covers all lanes by default.
type laneFlag struct {
	lane  uint32
	given bool
}

func (f *laneFlag) register(c *cobra.Command) {
	c.Flags().Var(f, "lane", "restrict the command to this `LANE`")
}

// Set implements pflag.Value.
func (f *laneFlag) Set(text string) error {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return errors.New("expected a lane number")
	}
	f.lane, f.given = uint32(n), true
	return nil
}

// String implements pflag.Value.
func (f *laneFlag) String() string {
	if !f.given {
		return ""
	}
	return fmt.Sprint(f.lane)
}

// Type implements pflag.Value.
func (f *laneFlag) Type() string { return "LANE" }

// flag returns the flag as it was typed, followed by a space. It is "" if it was not typed.
func (f *laneFlag) flag() string {
	if !f.given {
		return ""
	}
	return fmt.Sprintf("--lane %d ", f.lane)
}

// selected returns the lane, or nil for all lanes.
func (f *laneFlag) selected() *uint32 {
	if !f.given {
		return nil
	}
	return &f.lane
}

func (f *laneFlag) wants(lane uint32) bool { return !f.given || f.lane == lane }

// of returns the selected lanes of a status.
func (f *laneFlag) of(s api.Status) ([]api.Lane, error) {
	lanes := slices.DeleteFunc(s.Lanes, func(l api.Lane) bool { return !f.wants(l.Lane) })
	if f.given && len(lanes) == 0 {
		return nil, fmt.Errorf("lane %d does not exist", f.lane)
	}
	return lanes, nil
}
