package httpin

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestKeysAgeThroughShortTerms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.with(func() { r.limits.Keys = 1 })
		r.want(r.send("leader", post("1", "a")), Stored, 0)
		r.with(func() { r.limits.Window = time.Hour }) // a reload
		term := func() {
			time.Sleep(10*time.Minute + time.Second) // virtual
			r.elect("leader")
		}
		for range 5 {
			term()
			r.want(r.send("leader", post("2", "b")), Limited, 0)
			r.want(r.send("leader", post("1", "a")), Repeated, 0)
		}
		term()
		var before, after uint64
		r.log.with(func() { before = r.log.st.AppliedIndex() })
		term()
		r.log.with(func() { after = r.log.st.AppliedIndex() })
		if after != before {
			t.Errorf("a lane without valid keys wrote %d entries", after-before)
		}
		r.want(r.send("leader", post("2", "b")), Stored, 1)
	})
}
