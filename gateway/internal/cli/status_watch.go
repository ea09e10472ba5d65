package cli

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

const watchEvery = time.Second

// watchStatus shows the status until the command's context ends. If the node does not answer, it
// shows that as a problem and asks again, because people often watch a restart.
func (p *program) watchStatus(c *cobra.Command, o output, ask func(context.Context) (scopedStatus, error)) error {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for first := true; ; first = false {
		status, unanswered := ask(c.Context())
		if c.Context().Err() != nil {
			return nil
		}
		s := p.screenOf(c) // the window may have been resized
		var fill func(*terminal.Table)
		if unanswered != nil {
			status.Status = api.UnansweredStatus(unanswered)
			fill = func(t *terminal.Table) {
				problemLines(t, status.Problems)
				t.Line("")
			}
		} else {
			fill = frameOf(layOut(status, s), s)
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

// frameOf keeps the problems in sight. A redraw cuts off the end of a frame that is too long.
func frameOf(l statusLayout, on terminal.Screen) func(*terminal.Table) {
	if on.Fits(l.fill) {
		return l.fill
	}
	return l.problemsFirst
}
