// Package adopt implements `forebay operator adopt`, which creates a new log that takes over the
// destinations of a lost log. Each sink resumes at the positions that are stored in its
// destination.
//
// Every step can safely be repeated after a crash. DESIGN.md lists the crash points.
package adopt

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/api"
	"forebay/internal/storage/datadir"
	"forebay/receiver"
)

// Command is one run of the command.
type Command struct {
	File *config.File
	// From is where the sinks begin that have no positions. It is zero if the operator has named
	// nothing. See also Oldest.
	From time.Time
	// AcceptRepeats and AcceptMissing are the operator's consent to the Plan's lists.
	AcceptRepeats, AcceptMissing bool
	// Deletions is an export of the old log's accepted deletions, or nil.
	Deletions *api.Deletions
	// Survey asks a receiver's Kafka. at is receiver.Config.StartAt.
	Survey  func(ctx context.Context, from config.Source, at time.Time) (receiver.Survey, error)
	OpenLog waltool.LogOpener
	// Step is called before each step, with a sentence for the operator.
	Step func(doing string)
	// Logger takes the warnings of the sinks.
	Logger *slog.Logger
}

// Oldest is the value of Command.From that stands for Kafka's oldest records.
func Oldest() time.Time { return time.Unix(0, 0) }

// askTimeout bounds the questions to one destination or one Kafka cluster.
const askTimeout = time.Minute

// Preview returns what Run would do. It changes nothing, and the gateway may still run.
func (c *Command) Preview(ctx context.Context) (*Plan, error) {
	if plan, err := c.savedPlan(); plan != nil || err != nil {
		return plan, err
	}
	f, err := c.find(ctx)
	if err != nil {
		return nil, err
	}
	return f.plan()
}

// Run adopts the destinations. If the operator's consent is missing, it returns the plan with the
// error. Once the plan is saved, no node starts on the data directory until a Run has succeeded.
func (c *Command) Run(ctx context.Context) (*Plan, error) {
	if err := checkUser(c.File); err != nil {
		return nil, err
	}
	own := &c.File.Node
	dir, err := datadir.Open(ctx, own.DataDir, own.ID, own.Gateway, datadir.Wait{Limit: time.Second})
	switch {
	case errors.Is(err, datadir.ErrInUse):
		return nil, fmt.Errorf("stop the node first: %w", err)
	case errors.Is(err, datadir.ErrForeignData):
		return nil, fmt.Errorf("%w; alternatively, move that directory away", datadir.WithRepair(err, c.File.Flag()))
	case err != nil:
		return nil, err
	}
	defer dir.Close()
	plan, err := c.savedPlan()
	switch {
	case err != nil:
	case plan == nil:
		plan, err = c.decide(ctx, dir)
	default:
		err = c.checkNoNodeAnswers(ctx, presentLog{})
	}
	if err != nil {
		return plan, err
	}
	if err := c.carryOut(ctx, dir, plan); err != nil {
		return nil, fmt.Errorf("%w (fix the cause, and then run the same command again)", err)
	}
	return plan, nil
}

// decide fences the destinations, and saves the plan. It plans twice, so that a refusal comes
// before anything is changed.
func (c *Command) decide(ctx context.Context, dir *datadir.Dir) (*Plan, error) {
	f, err := c.find(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.checkNoNodeAnswers(ctx, f.present); err != nil {
		return nil, err
	}
	if err := c.checkNoCommits(ctx, f.kafka); err != nil {
		return nil, err
	}
	plan, err := c.agreedPlan(f)
	if err != nil {
		return plan, fmt.Errorf("%w. Nothing was changed", err)
	}
	for _, d := range f.destinations {
		if err := c.fence(ctx, d, plan); err != nil {
			return nil, fmt.Errorf("fencing sink %s: %w (fix the cause, and then run the same command again)", d.name, err)
		}
	}
	if f.kafka, err = c.surveys(ctx); err != nil {
		return nil, err
	}
	if plan, err = c.agreedPlan(f); err != nil {
		return plan, err
	}
	c.Step("saving the plan")
	text, err := json.Marshal(plan)
	if err == nil {
		err = dir.BeginAdoption(text)
	}
	if err != nil {
		return nil, fmt.Errorf("saving the plan: %w", err)
	}
	return plan, nil
}

func (c *Command) agreedPlan(f *findings) (*Plan, error) {
	plan, err := f.plan()
	if err != nil {
		return nil, err
	}
	if flags := c.Lacks(plan); flags != "" {
		return plan, fmt.Errorf("the adoption may lose or duplicate records; to accept that and continue, add %s", flags)
	}
	return plan, nil
}

// Lacks names the flags that a plan needs and the command does not have, or returns "".
func (c *Command) Lacks(plan *Plan) string {
	var flags []string
	if len(plan.Missing) > 0 && !c.AcceptMissing {
		flags = append(flags, "--accept-missing")
	}
	if len(plan.Repeats) > 0 && !c.AcceptRepeats {
		flags = append(flags, "--accept-repeats")
	}
	return strings.Join(flags, " ")
}

// savedPlan returns the plan of an interrupted run, or nil.
func (c *Command) savedPlan() (*Plan, error) {
	text, err := datadir.AdoptionPlan(c.File.Node.DataDir)
	if text == nil || err != nil {
		return nil, err
	}
	c.Step("resuming an interrupted adoption from its saved plan")
	plan := new(Plan)
	switch err := json.Unmarshal(text, plan); {
	case err != nil:
		return nil, fmt.Errorf("reading the saved plan: %w", err)
	case plan.Format != planFormat:
		return nil, fmt.Errorf("the saved plan has format %d, which this version does not support: use the version of Forebay that wrote it", plan.Format)
	case plan.Lanes != lanesOf(c.File):
		return nil, fmt.Errorf("the interrupted adoption creates %d lanes, but the configuration now specifies %d: finish the adoption with the previous configuration",
			plan.Lanes, lanesOf(c.File))
	}
	if c.Deletions != nil { // the first run may have lacked the export
		if err := plan.addDeletions(c.Deletions.Sinks); err != nil {
			return nil, err
		}
	}
	// An operator may give up a sink that keeps the adoption from ending.
	plan.Sinks = slices.DeleteFunc(plan.Sinks, func(s SinkPlan) bool {
		_, configured := c.File.Sinks[s.Name]
		return !configured
	})
	return plan, nil
}

// lanesOf is the number of lanes that a configuration would form.
func lanesOf(file *config.File) uint32 {
	if file.Cluster == nil {
		return 1
	}
	return cmp.Or(uint32(file.Cluster.Lanes), uint32(len(file.Cluster.Peers)))
}

func (c *Command) carryOut(ctx context.Context, dir *datadir.Dir, plan *Plan) error {
	if plan.Aside != "" {
		c.Step("moving the existing log to " + filepath.Join(dir.Path(), plan.Aside))
		if err := dir.SetAside(plan.Aside); err != nil {
			return fmt.Errorf("moving the existing log aside: %w", err)
		}
	}
	if err := c.makeLog(dir, plan); err != nil {
		return fmt.Errorf("creating the new log: %w", err)
	}
	for i := range plan.Sinks {
		if err := c.mark(ctx, &plan.Sinks[i], plan); err != nil {
			return fmt.Errorf("adopting sink %s: %w", plan.Sinks[i].Name, err)
		}
	}
	c.Step("finishing")
	return dir.EndAdoption()
}

// checkUser refuses root where the gateway runs as another user. The node could not use the files
// that the adoption writes.
func checkUser(file *config.File) error {
	paths := []string{file.Node.DataDir}
	_, noDir := os.Stat(file.Node.DataDir)
	lanes, _ := datadir.LanesIn(file.Node.DataDir) // find reports the error
	for _, s := range file.Sinks {
		path := s.Place().Path
		switch info, err := os.Stat(path); {
		case err != nil || len(lanes) > 0:
		case info.IsDir(): // a new disk is root's at first, and the gateway has written this file
			paths = append(paths, filepath.Join(path, ".forebay.json"))
		case noDir != nil:
			paths = append(paths, path)
		}
	}
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil || os.Geteuid() != 0 {
			continue
		}
		if stat, ok := info.Sys().(*syscall.Stat_t); ok && stat.Uid != 0 {
			return fmt.Errorf("%s is owned by user %d, who could not use files written by root: prefix the command with sudo -u '#%[2]d'", path, stat.Uid)
		}
	}
	return nil
}
