package notice

import "testing"

func TestFactsAreSavedButNeverListed(t *testing.T) {
	subject := Subject{Table: "orders"}
	var set, restored, remapped Set
	Remember(&set, subject, "first")
	Remember(&set, subject, "second")
	set.End(func(Lasting) bool { return true })
	restored.Restore(set.Save())
	if got := Recall(&restored, subject); got != "second" || len(restored.List()) > 0 {
		t.Errorf("recalled %q, and listed %v", got, restored.List())
	}
	remapped.Restore(AfterNewMapping(set.Save()))
	if got := Recall(&remapped, subject); got != "" {
		t.Errorf("recalled %q under a new mapping", got)
	}
}

func TestFactsGiveWayToNoticesWhenSpaceIsShort(t *testing.T) {
	var set Set
	Remember(&set, Subject{Table: "orders"}, "fact")
	for _, table := range []string{"a", "b"} {
		set.Raise(Lasting{Notice: Notice{Code: UniqueIndex, Subject: Subject{Table: table}}})
	}
	if halved := Halved(set.Save()); len(halved.Entries) != 2 || len(WithoutMemory(halved).Entries) != 2 || len(halved.Full) > 0 {
		t.Errorf("got %+v, want both notices and no fact", halved)
	}
}
