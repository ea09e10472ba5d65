package replicate

import "testing"

func TestSinkChangedIgnoresBlocksAndOtherSinks(t *testing.T) {
	l := start(t, testConfig(t, t.TempDir(), newMemStore()))
	l.bases("a")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	isA := func(topic string) bool { return topic == "a" }
	for _, step := range []struct {
		what             string
		do               func()
		wakes, openHasIt bool
	}{
		{"the sink is added", func() { must(l.term.AddSink(t.Context(), "own", "here", false)) }, true, false},
		{"another sink is added", func() { must(l.term.AddSink(t.Context(), "other", "there", false)) }, false, false},
		{"a block", func() { l.mustAppend(seal(t, "a", 0, 1, 10)) }, false, true},
		{"a cut", func() { l.cut() }, true, false},
		{"the other sink is done", func() { l.done("other", 1) }, false, false},
		{"a value", func() { must(l.term.Set(t.Context(), "key", "value")) }, false, false},
		{"the sink is done", func() { l.done("own", 1) }, true, false},
		{"a pause", func() { must(l.term.PauseSink(t.Context(), "own", true)) }, true, false},
		{"the sink is removed", func() { must(l.term.RemoveSink(t.Context(), "own", 2)) }, true, false},
	} {
		changed := l.term.SinkChanged("own")
		step.do()
		woke := false
		select {
		case <-changed:
			woke = true
		default:
		}
		if has := l.term.OpenBatchHas(isA); woke != step.wakes || has != step.openHasIt {
			t.Errorf("%s: woke %t, and the open batch has the topic: %t", step.what, woke, has)
		}
	}
}
