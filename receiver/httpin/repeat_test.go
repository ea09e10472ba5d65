package httpin

import (
	"runtime"
	"testing"
	"testing/synctest"
	"weak"
)

func TestARepeatThatTimesOutIsLetGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.slow()
		r.want(r.send("leader", post("k", "a")), Unknown, 0)
		repeat := post("k", "a")
		body := weak.Make(repeat)
		<-r.send("leader", repeat)
		synctest.Wait()
		if runtime.GC(); body.Value() != nil {
			t.Error("the writer keeps a repeat that has its answer")
		}
		r.log.hurry()
		r.want(r.send("leader", post("k", "a")), Repeated, 0)
		r.has("a")
	})
}
