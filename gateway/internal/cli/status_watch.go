package cli

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/statusview"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

const watchEvery = time.Second

// watchStatus shows the status until the command's context ends. If the node does not respond, it
// shows that as a problem and retries, because operators often watch a node while it restarts.
func (p *program) watchStatus(c *cobra.Command, o output, fetch func(context.Context) (statusview.View, error)) error {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for first := true; ; first = false {
		status, unanswered := fetch(c.Context())
		if c.Context().Err() != nil {
			return nil
		}
		s := p.screenOf(c) // the window may have been resized
		var fill func(*terminal.Table)
		if unanswered != nil {
			status.Status = api.UnansweredStatus(unanswered)
			fill = statusview.ProblemsFrame(status.Problems)
		} else {
			fill = status.Frame(s)
		}
		var err error
		if s.Terminal && o == outputTable {
			_, err = io.WriteString(p.rawOut, s.Redraw(terminal.Render(s, fill), first))
		} else {
			err = o.writeOn(p.out, s, status.Status, func(t *terminal.Table) {
				t.Line("-- %s", s.Now.UTC().Format(time.RFC3339))
				fill(t)
				t.Line("")
			})
		}
		if err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-c.Context().Done():
			return nil
		}
	}
}
