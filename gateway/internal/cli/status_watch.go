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
func (p *program) watchStatus(c *cobra.Command, o output, ask func(context.Context) (api.Status, error)) error {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for first := true; ; first = false {
		status, unanswered := ask(c.Context())
		if c.Context().Err() != nil {
			return nil
		}
		if unanswered != nil {
			status = api.UnansweredStatus(unanswered)
		}
		s := p.screenOf(c) // the window may have been resized
		fill := func(t *terminal.Table) {
			if unanswered != nil {
				problemLines(t, status.Problems)
			} else {
				statusTable(t, status)
			}
		}
		var err error
		if s.Terminal && o == outputTable {
			_, err = io.WriteString(p.rawOut, s.Redraw(terminal.Render(s, fill), first))
		} else {
			err = o.writeOn(p.out, s, status, func(t *terminal.Table) {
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
