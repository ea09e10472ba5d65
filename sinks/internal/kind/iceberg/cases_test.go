package iceberg

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/sinktest"
)

// runCases runs what only an Iceberg table can meet.
func runCases(t *testing.T, url string) {
	for name, run := range map[string]func(*testing.T, *lake){
		"LanesCollide": lanesCollide, "FalseConflict": falseConflict, "LateCommit": lateCommit, "Quiet": quiet,
		"CompactedAndExpired": compactedAndExpired, "Rollback": rollback, "UnknownLoss": unknownLoss,
		"MadeAgain": madeAgain, "NewOwner": newOwner, "Refused": refusedTables, "Rewind": rewind,
		"FirstColumns": firstColumns, "ColumnsChange": columnsChange, "Rest": restColumn, "Drift": drift,
		"Merge": merge, "MergeMeetsCompaction": mergeMeetsCompaction, "MergeAfterWidening": mergeAfterWidening,
		"ExpiryKeepsRefs": expiryKeepsRefs, "ExpiryAfterRollback": expiryAfterRollback,
		"CherryPick": cherryPick, "RollForward": rollForward, "BesideMain": besideMain,
		"Audit": auditDifferences, "AuditColumns": auditColumns, "AuditNested": auditNested,
		"DeleteFile": deleteFileReplacesTheLast, "CompactionDeletes": compactionAppliesDeletes,
		"CompactionMarks": compactionKeepsMarks, "CompactionValues": compactionKeepsValues,
		"UpsertEvents": upsertRecordedEvents, "UpsertLanes": upsertLanesCollide,
		"ExpiryOfRefs": expiryOfRefs, "WideningUnderAPartition": wideningUnderAPartition, "CrashedCompaction": crashedCompaction,
		"Unstored": unstoredFields, "UpsertUnstored": unstoredFieldsOfUpserts, "SetNotices": setReviewsIdleTables,
		"SetAppends": setAppends, "SetUpserts": setUpserts, "SetCrash": setCompletesAfterACrash, "SetPlan": setPlan,
		"AuditReplaced": auditReplaced, "AuditOrigin": auditOrigin,
	} {
		t.Run(name, func(t *testing.T) { run(t, newLake(t, url)) })
	}
}

// lanesCollide also lets the lanes race to create the table.
func lanesCollide(t *testing.T, l *lake) {
	var lanes sync.WaitGroup
	var want []string
	for lane := range uint32(3) {
		s, values := l.sink(), []string{fmt.Sprint(lane, "a"), fmt.Sprint(lane, "b"), fmt.Sprint(lane, "c")}
		want = append(want, values...)
		lanes.Go(func() {
			err := s.Open(t.Context(), at(lane, 1))
			for i := 0; err == nil && i < len(values); i++ {
				err = s.Deliver(t.Context(), batch(s, uint64(10*i+1), values[i]), sinktest.Accept)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	lanes.Wait()
	l.has("value", want...)
	l.hasNoOrphans()
	if got := l.metadata().Main().Summary; got["total-records"] != "9" || got["total-data-files"] != "9" || got["added-records"] != "1" {
		t.Errorf("the summary is %v", got)
	}
}

// falseConflict: a proxy has sent the commit twice, and passes on the second answer.
func falseConflict(_ *testing.T, l *lake) {
	s := l.sink()
	once(s, "answer", func() error { return catalog.ErrConflict })
	check(l.t, s.Open(l.t.Context(), at(0, 1)))
	once(s, "answer", func() error { return catalog.ErrConflict })
	l.deliver(s, 1, "a")
	l.has("value", "a")
	l.hasNoOrphans()
}

// delayed fails a commit, and keeps it for later.
type delayed struct {
	client
	arrive func() error
}

func (d *delayed) Commit(ctx context.Context, r []catalog.Requirement, u []catalog.Update) (*catalog.Metadata, error) {
	d.arrive = func() error {
		_, err := d.client.Commit(ctx, r, u)
		return err
	}
	return nil, sinktest.ErrInjected
}

func (l *lake) delay(s *Sink, b sinks.Batch) (arrive func() error) {
	d := &delayed{client: s.table.catalog}
	s.table.catalog = d
	says(l.t, s.Deliver(l.t.Context(), b, sinktest.Accept), "injected")
	s.table.catalog = d.client
	return d.arrive
}

func lateCommit(t *testing.T, l *lake) {
	const shutOut = "another writer has changed the table"
	s := l.open(at(0, 1))
	arrive := l.delay(s, batch(s, 1, "before a new leader"))
	s = l.open(sinktest.Identity(2, 1))
	says(t, arrive(), shutOut)

	arrive = l.delay(s, batch(s, 1, "refused by the next attempt"))
	l.deliver(s, 1)
	says(t, arrive(), shutOut)

	first, second, found := batch(s, 2, "first"), batch(s, 2, "second"), uint64(0)
	first.LastRefusal = func() uint64 { return 7 }
	second.Found = func(_ context.Context, last uint64) error { found = last; return nil }
	once(s, "commit", l.delay(s, first))
	check(t, s.Deliver(t.Context(), second, sinktest.Accept))
	l.has("value", "first")
	if found != 7 {
		t.Errorf("the log learns of refusal %d, want 7", found)
	}
}

// quiet: empty batches add no snapshot, and one of them slips in before another lane's commit.
func quiet(t *testing.T, l *lake) {
	idle, busy := l.open(at(0, 1)), l.open(at(1, 1))
	l.deliver(idle, 1)
	once(busy, "commit", func() error { l.deliver(idle, 9); return nil })
	l.deliver(busy, 1, "a")
	check(t, idle.Watch(t.Context()))
	if n := len(l.metadata().Snapshots); n != 3 {
		t.Errorf("%d snapshots, want those of two openings and one batch", n)
	}
	l.open(at(0, 10))
}

func compactedAndExpired(t *testing.T, l *lake) {
	l.settings.WarnSnapshots = 2
	s := l.open(at(0, 1))
	l.deliver(s, 1, "a")
	once(s, "commit", func() error { l.compact(); return nil })
	l.deliver(s, 2, "b")
	l.compact()
	for _, want := range []int{1, 0} {
		check(t, s.Watch(t.Context()))
		if len(noticesOf(s)) != want {
			t.Errorf("the notices are %q, want %d", noticesOf(s), want)
		}
		l.expire()
	}
	s = l.open(at(0, 2))
	l.deliver(s, 2, "b")
	l.deliver(s, 3, "c")
	l.has("value", "a", "b", "c")
	if total, ok := l.metadata().Main().Summary["total-records"]; ok {
		t.Errorf("total-records is %s after a snapshot without totals", total)
	}
}

func (l *lake) lacks(id sinks.Identity, from uint64) {
	l.t.Helper()
	err := l.sink().Open(l.t.Context(), id)
	if lacks, ok := errors.AsType[*sinks.LacksError](err); !ok || lacks.From.Seq != from {
		l.t.Fatalf("got %v, want batches from %d to be missing", err, from)
	}
}

// rollback: one lane looks only when every snapshot with marks has expired.
func rollback(t *testing.T, l *lake) {
	early, late := l.open(at(0, 1)), l.open(at(1, 1))
	l.deliver(late, 1, "a")
	rollBack := l.checkpoint()
	l.deliver(late, 2, "b")
	l.deliver(early, 1, "c")
	rollBack()
	l.compact()
	says(t, early.Watch(t.Context()), "rolled back")
	l.lacks(at(0, 2), 1)
	l.deliver(l.open(at(0, 1)), 1, "c")
	l.compact()
	l.expire()
	says(t, late.Watch(t.Context()), "rolled back")
	l.lacks(at(1, 3), 2)
	l.deliver(l.open(at(1, 2)), 2, "b")
	l.has("value", "a", "b", "c")
}

// unknownLoss: main has lost rows, and no ancestor says which.
func unknownLoss(t *testing.T, l *lake) {
	s := l.open(at(0, 1))
	l.deliver(s, 1, "a")
	l.compact()
	l.expire()
	rollBack := l.checkpoint()
	l.deliver(s, 2, "b")
	rollBack()
	l.compact()
	id := at(0, 3)
	l.lacks(id, 0)
	id.Accepted = true
	s = l.open(id)
	l.deliver(s, 3, "c")
	l.has("value", "a", "c")

	// REPLACE TABLE keeps the UUID and the properties.
	l.foreign("append", func(s *catalog.Snapshot) []iceberg.ManifestFile { s.ParentID = nil; return nil })
	says(t, s.Watch(t.Context()), "rolled back")
	l.lacks(at(0, 4), 0)
}

func madeAgain(t *testing.T, l *lake) {
	s := l.open(at(0, 1))
	l.deliver(s, 1, "a")
	old := l.metadata()
	l.takeAway()
	says(t, s.Watch(t.Context()), "does not exist")
	_, err := l.other.catalog.CreateTable(t.Context(), catalog.NewTable{Schema: old.Schema(), Spec: *old.Spec()})
	check(t, err)
	says(t, s.Watch(t.Context()), "replaced")
	says(t, l.sink().Open(t.Context(), at(0, 2)), "--accept-missing")
	l.update(catalog.SetProperties(old.Properties)) // as SHOW CREATE TABLE gives them
	l.lacks(at(0, 2), 0)
	id := at(0, 2)
	id.Accepted = true
	l.deliver(l.open(id), 2, "b")
	l.has("value", "b")
}

// newOwner: the marks of the earlier owner must not swallow the new one's batches.
func newOwner(t *testing.T, l *lake) {
	l.deliver(l.open(at(1, 1)), 1, "old")
	namesake := at(1, 1)
	namesake.New = true
	says(t, l.sink().Open(t.Context(), namesake), "an earlier sink")
	l.update(catalog.RemoveProperties(state.OwnerKey))
	for lane := range uint32(2) {
		id := at(lane, 1)
		id.Sink = "successor"
		l.deliver(l.open(id), 1, "new")
	}
	l.has("value", "old", "new", "new")
}

func refusedTables(t *testing.T, l *lake) {
	l.settings.Create = false
	says(t, l.sink().Open(t.Context(), at(0, 1)), "create = true")
	l.settings.Create = true
	for want, properties := range map[string]map[string]string{
		"has format version 1, but the sink supports only format version 2; upgrade the table": {"format-version": "1"},
		"has format version 3, but the sink supports only format version 2":                    {"format-version": "3"},
		"has format 4, which this version of Forebay does not support":                         {state.OwnerKey: `{"format":4}`},
		"cannot parse forebay.lane.0":                                                          {state.OwnerKey: `{"format":1}`, state.LaneKey(0): "{"},
	} {
		l.settings.Table, l.settings.Properties = l.settings.Table+"x", properties
		for range 2 {
			err := l.sink().Open(t.Context(), at(0, 1))
			says(t, err, want)
			if !sinks.IsPermanent(err) {
				t.Errorf("%v is not permanent", err)
			}
		}
	}
}

func rewind(t *testing.T, l *lake) {
	again := sinks.Redelivery{Topics: []string{"eu:a"}, Spans: []sinks.Span{{Topic: "eu:a", Partition: 3, First: 5, Last: 9}}}
	finds := func(want sinks.Repeats) {
		t.Helper()
		if got, err := l.sink().FindRepeats(t.Context(), again); got != want {
			t.Errorf("FindRepeats gives %q (%v), want %q", got, err, want)
		}
	}
	l.byFields()
	finds(sinks.RepeatsNoTable)
	s := l.open(at(0, 1))
	finds(sinks.RepeatsNone)
	if got := l.sink().Removal(t.Context(), sinks.Redelivery{Spans: again.Spans, Whole: true}); len(got.Statements) > 0 {
		t.Errorf("the removal for a table without columns is %+v", got)
	}
	l.deliver(s, 1, `{"a":1}`)
	finds(sinks.RepeatsPossible)
	want := "[DELETE FROM `db`.`" + l.settings.Table[len("db."):] + "` WHERE\n     (`_topic` = 'eu:a' AND `_kafka_partition` = 3 AND `_offset` BETWEEN 5 AND 9);]"
	if got := l.sink().Removal(t.Context(), again); fmt.Sprint(got.Statements) != want {
		t.Errorf("the removal is %+v, want %q", got, want)
	}
	l.mapping = nil
	if got := l.sink().Removal(t.Context(), again); len(got.Statements) > 0 {
		t.Errorf("the removal %+v names columns that the table lacks", got)
	}
}
