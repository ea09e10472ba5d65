package terminal

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgress(t *testing.T) {
	for name, c := range map[string]struct {
		screen Screen
		step   time.Duration
		want   string
	}{
		"a short command": {Screen{}, time.Second, ""},
		"a pipe":          {Screen{}, printEvery / 2, "2 of 4 batches\n4 of 4 batches\n"},
		"a terminal":      {Screen{Terminal: true, Width: 7}, redrawEvery / 2, "\r2 of 4\x1b[K\r4 of 4\x1b[K\r\x1b[K"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			p := NewProgress(&out)
			p.screen = c.screen
			for i := range 4 {
				time.Sleep(c.step)
				p.Showf("%d of 4 batches", i+1)
			}
			p.Clear()
			if out.String() != c.want {
				t.Errorf("%s: got %q, want %q", name, out.String(), c.want)
			}
		})
	}
}
