package notice_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/notice"
	"forebay/internal/record"
)

func unstored(table, field string) notice.Lasting {
	return notice.Lasting{Notice: notice.Unstored(table, field, "Add the columns")}
}

func all(notice.Lasting) bool { return true }

// restarted returns the set of the next leader.
func restarted(t *testing.T, s *notice.Set) *notice.Set {
	t.Helper()
	var saved notice.Saved
	text, err := json.Marshal(s.Save())
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	if err != nil {
		t.Fatal(err)
	}
	next := new(notice.Set)
	next.Restore(saved)
	return next
}

func TestNoticesThatDifferOnlyInANameAreMerged(t *testing.T) {
	var s notice.Set
	s.Follow(func() []notice.Notice { return []notice.Notice{notice.OtherKey("a"), notice.OtherKey("a")} })
	for _, n := range []notice.Lasting{unstored("b", "z"), unstored("a", "y"), unstored("a", "x"), unstored("a", "x")} {
		s.Raise(n)
	}
	want := []notice.Notice{
		notice.OtherKey("a"),
		{Code: "unstoredField", Subject: notice.Subject{Table: "a"}, Message: `table "a" has no column for ‹"x"›, ‹"y"›, so those values are not stored`, Next: "Add the columns"},
		{Code: "unstoredField", Subject: notice.Subject{Table: "b", Field: "‹z›"}, Message: `table "b" has no column for ‹"z"›, so those values are not stored`, Next: "Add the columns"},
	}
	if diff := cmp.Diff(want, s.List()); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(want[1:], restarted(t, &s).List()); diff != "" {
		t.Errorf("after a restart:\n%s", diff)
	}
}

func TestAHostileFieldIsHiddenAndKeepsItsIdentity(t *testing.T) {
	var s notice.Set
	n := unstored("t", "›secret\xff"+notice.Names+strings.Repeat("x", 5000))
	s.Raise(n)
	next := restarted(t, &s)
	if next.Raise(n) {
		t.Error("the notice is new after a restart")
	}
	shown, _ := json.Marshal(next.List())
	if redacted := record.Redact(string(shown)); strings.Contains(redacted, "secret") {
		t.Errorf("the field shows in %s", redacted)
	}
}

func TestAFloodOfOneCodeIsBoundedAndReported(t *testing.T) {
	var s notice.Set
	for i := range 2000 {
		s.Raise(unstored(fmt.Sprint(i), "f"))
	}
	s.Raise(notice.Lasting{Notice: notice.Reset("t", "c")})
	next := restarted(t, &s)
	listed := next.List()
	if len(listed) != 66 || !strings.Contains(listed[64].Message, "not shown") || listed[65].Code != notice.ColumnsReset {
		t.Fatalf("%d notices are listed: %v", len(listed), listed[64:])
	}
	if n := next.Count(notice.UnstoredField); n != 1024 || next.Wants(notice.UnstoredField, notice.Subject{Table: "new"}) {
		t.Errorf("the set has %d notices of one code, or wants more", n)
	}
	next.End(all)
	next.Raise(unstored("t", "f"))
	if listed := next.List(); len(listed) != 1 {
		t.Errorf("after the flood has ended, the set lists %v", listed)
	}
}

func TestARenewalIsRarelySavedAndARestartNeverEndsItEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s notice.Set
		next, saves := restarted(t, &s), 0
		for range 3600 {
			n, before := unstored("t", "f"), s.Revision()
			n.Until = time.Now().Add(time.Hour)
			s.Raise(n)
			if s.Revision() != before {
				next, saves = restarted(t, &s), saves+1
			}
			time.Sleep(time.Second)
		}
		if saves > 10 {
			t.Errorf("an hour of renewals was saved %d times", saves)
		}
		time.Sleep(59 * time.Minute)
		if len(s.List()) != 1 || len(next.List()) != 1 {
			t.Error("the notice has expired early")
		}
		time.Sleep(10 * time.Minute)
		if !s.Save().IsZero() || len(next.List()) > 0 {
			t.Error("the notice has not expired")
		}
	})
}

func TestAnImportedNoticeThatHasEndedDoesNotReturn(t *testing.T) {
	var s notice.Set
	old := unstored("t", "f")
	s.Import(old)
	if found, _ := s.Find(old.Code, old.Subject); !found.Restored {
		t.Errorf("the import gave %v", found)
	}
	s.End(all)
	next := restarted(t, &s)
	next.Import(old, unstored("t", "saved during the upgrade"))
	if got := next.Lasting(); len(got) != 1 || got[0].Subject == old.Subject {
		t.Errorf("the second import gave %v", got)
	}
}

func TestARefutedNoticeDoesNotReturn(t *testing.T) {
	var s notice.Set
	n := unstored("t", "f")
	s.Raise(n)
	s.Refute(n.Code, n.Subject)
	s.End(all)
	next := restarted(t, &s)
	next.Import(n)
	if next.Raise(n) || len(next.List()) > 0 {
		t.Errorf("the set lists %v", next.List())
	}
}

func TestACodeOfALaterReleaseIsAWarning(t *testing.T) {
	later := notice.Code("later")
	if later.Severity() != notice.Warning || notice.Rank(later) <= notice.Rank(notice.Incomplete) || notice.CanBeAcknowledged(later) {
		t.Errorf("it has the severity %q and the rank %d", later.Severity(), notice.Rank(later))
	}
}

func TestANewMappingEndsAnUnstoredFieldThatHasABasis(t *testing.T) {
	var s notice.Set
	s.Raise(notice.Lasting{Notice: notice.Unstored("a", "x", ""), Basis: "one similar column"})
	if left := notice.AfterNewMapping(s.Save()); !left.IsZero() {
		t.Errorf("the new mapping keeps %v", left)
	}
}
