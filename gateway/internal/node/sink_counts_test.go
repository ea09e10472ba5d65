package node

import (
	"strings"
	"testing"

	"forebay/gateway/internal/inspect/statusview"
	"forebay/internal/base/terminal"
	"forebay/internal/test/await"
)

func TestTheStatusMarksACountThatHasRestarted(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	awaitWritten := func(r *running, want string) {
		var text string
		await.That(t, "the count "+want, func() bool {
			on := terminal.Screen{Terminal: true, Width: 200, Height: 50}
			scoped, err := statusview.Scope{}.Narrow(r.Status())
			text = terminal.Render(on, scoped.Report(on))
			return err == nil && strings.Count(text, " "+want+" ") >= 2
		}, func() string { return text })
	}
	r := p.up()
	p.take(r, b, 0, 21)
	awaitWritten(r, "21")
	r.stop()
	r = p.up()
	p.take(r, b, 21, 11)
	awaitWritten(r, "11+")
}
