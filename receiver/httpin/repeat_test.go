package httpin

import (
	"runtime"
	"testing"
	"testing/synctest"
	"weak"

	"forebay/internal/record"
)

func TestARepeatThatTimesOutIsLetGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.slow()
		r.want(r.send("leader", post("k", "a")), Unknown, 0)
		repeat := post("k", "a")
		body := weak.Make(repeat)
		r.want(r.send("leader", repeat), Unknown, 0)
		synctest.Wait()
		if runtime.GC(); body.Value() != nil {
			t.Error("the writer keeps a repeat that has its answer")
		}
		r.log.hurry()
		r.want(r.send("leader", post("k", "a")), Repeated, 0)
		r.has("a")
	})
}

func TestARepeatDoesNotDenyItsOriginal(t *testing.T) {
	t.Run("it times out in the queue", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.slow()
			for i := range maxInFlight {
				r.want(r.send("leader", post(string(rune('a'+i)), "a")), Unknown, 0)
			}
			r.want(r.send("leader", post("a", "a")), Unknown, 0)
		})
	})
	t.Run("the term ends", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.slow()
			r.want(r.send("leader", post("k", "a")), Unknown, 0)
			repeat := r.send("leader", post("k", "a"))
			synctest.Wait()
			go r.endTerm()
			synctest.Wait()
			r.log.endOldest(true, record.ErrLeadLost)
			r.want(repeat, Unknown, 0)
		})
	})
}
