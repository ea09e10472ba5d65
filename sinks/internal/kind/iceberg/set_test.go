package iceberg

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/record"
	"forebay/internal/record/provenance"
	"forebay/internal/test/icebergrows"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/catalog/catalogtest"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

func setAppends(t *testing.T, plain *lake) {
	l := newSetLake(plain, datafile.Insert)
	s, other := l.openSet(at(0, 1)), l.openSet(at(1, 1))
	refusalsAre(t, l.write(s, 1, `a {"id":1}`, `shop.b {"name":"x"}`, `a {"id":2}`))
	quiet := l.topic("shop_b").metadata()
	s.bufferBytes = 1
	refusalsAre(t, l.write(s, 2, `c {"id":7}`, `a {"id":3,"note":"new"}`))
	refusalsAre(t, l.write(other, 1, `a {"id":4}`))
	l.write(l.openSet(inTerm(2, 3)), 3)
	l.topic("a").hasLines("id,note", "1,- 2,- 3,new 4,-")
	l.topic("shop_b").hasLines("name", "x")
	l.topic("c").hasLines("id", "7")
	if now := l.topic("shop_b").metadata(); now.LastUpdatedMS != quiet.LastUpdatedMS || len(now.Snapshots) != 1 {
		t.Errorf("a table without changes has received commits, and has %d snapshots", len(now.Snapshots))
	}
	l.topic("a").hasNoOrphans()
}

func setUpserts(t *testing.T, plain *lake) {
	l := newSetLake(plain, datafile.Upsert)
	s := l.openSet(at(0, 1))
	refusalsAre(t, l.write(s, 1, `a {"id":1,"v":"a"}`, `b {"id":1,"v":"b"}`, `a {"id":2,"v":"a"}`, `gone {"id":9}|`))
	refusalsAre(t, l.write(s, 2, `a {"id":1,"v":"again"}`, `a {"id":2}|`, `b {"id":5}|`))
	l.topic("a").hasLines("id,v", "1,again")
	l.topic("b").hasLines("id,v", "1,b")
	l.topic("b").hasSnapshots(1)
	if !l.lacksTable("gone") {
		t.Error("a delete has created a table")
	}
}

func setCompletesAfterACrash(t *testing.T, plain *lake) {
	l := newSetLake(plain, datafile.Insert)
	l.settings.PartitionBy = []string{"id"}
	l.interrupt(at(0, 1), "b", `a {"id":1}`, `b {"id":2}`, `b {"id":3}`)
	mark, err := l.set().Fence(t.Context(), inTerm(5, 0))
	check(t, err)
	if mark.Next != 2 || mark.Positions != "after 1" {
		t.Errorf("the final mark is %+v", mark)
	}
	l.topic("a").hasLines("id", "1")
	l.topic("b").hasLines("id", "2 3")
}

func TestTroubleWithOneTableRefusesOnlyItsRecords(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Upsert)
	l.settings.Key, l.settings.DeleteOnNil = nil, false
	l.mapping = &mapping.Config{Unwrap: "debezium", When: `topic != "filtered" && offset != 107`}
	l.settings.Types = map[string]string{"id": "long", "a": "string", "b": "string"}
	owned := l.topic("owned")
	owned.settings.Mode = datafile.Insert
	owned.open(at(0, 1))
	s := l.openSet(at(0, 1))
	key, event, _ := strings.Cut(changeEvent("c", 1, "x", "y"), "|")
	var lines []string
	for topic := range strings.FieldsSeq("keyless a.b owned a_b filtered bad/name a.b keyless") {
		lines = append(lines, topic+" "+event)
	}
	recs := topicRecords(100, lines...)
	for i := range recs {
		recs[i].Key = []byte(key)
		if recs[i].Topic == "keyless" {
			recs[i].Key = nil
		}
	}
	check(t, s.Deliver(t.Context(), sinktest.NewBatch(1, 1, recs[1:2]), sinktest.Accept))
	b := sinktest.NewBatch(1, 2, recs)
	b.DropsRefused = true
	says(t, s.Deliver(t.Context(), b, sinktest.Accept), "table "+l.prefix)
	b.DropsRefused = false
	var refused []string
	var tally record.Tally
	check(t, s.Deliver(tally.Attach(t.Context()), b, func(_ context.Context, all []sinks.Refusal) error {
		for _, r := range all {
			refused = append(refused, fmt.Sprint(r.Offset%100, " ", r.Reason))
		}
		return nil
	}))
	refusalsAre(t, refused, "0 without a key", "2 belongs to another sink", "3 already receives the records for "+l.prefix+"a.b", "5 slash")
	l.topic("a_b").hasLines("id,a", "1,x")
	if !l.lacksTable("keyless") || !l.lacksTable("filtered") || tally.LeftOut() != 2 {
		t.Errorf("a table without rows was created, or %d records were left out instead of 2", tally.LeftOut())
	}
	mentions(t, noticesOf(s), "refuses all records for table "+l.prefix+"keyless")
	want := []record.TableCount{
		{Table: l.prefix + "keyless", Refused: 1},
		{Table: l.prefix + "a_b", Written: 2},
		{Table: l.prefix + "owned", Refused: 1},
		{Table: l.prefix + "a_b", Refused: 1},
		{Table: l.prefix + "filtered"},
	}
	if got := tally.Tables(); !slices.Equal(got, want) {
		t.Errorf("the counts are %+v, want %+v", got, want)
	}
}

func TestAShareWhoseStagedFilesAreGoneComesFromTheLog(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Insert)
	lines := []string{`a {"id":1}`, `b {"id":2}`}
	l.interrupt(at(0, 1), "b", lines...)
	for _, path := range l.topic("b").orphans() {
		if strings.HasSuffix(path, ".parquet") {
			check(t, os.Remove(path))
		}
	}
	s := l.openSet(inTerm(2, 1))
	if marks, err := s.Marks(t.Context()); err != nil || marks[0].Positions != "" {
		t.Errorf("no positions are right for both tables, but the marks are %+v: %v", marks, err)
	}
	rewound := inTerm(2, 1)
	rewound.Forget = true
	says(t, l.set().Open(t.Context(), rewound), "cannot rewind")
	l.write(s, 1, lines...)
	l.topic("a").hasLines("id", "1")
	l.topic("b").hasLines("id", "2")
}

func TestStagedFilesThatNoIntentNamesAreDeleted(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Insert)
	s := l.openSet(at(0, 1))
	late := &delayed{client: s.ledger.catalog}
	s.ledger.catalog = late
	says(t, s.Deliver(t.Context(), setBatch(s, 1, `a {"id":1}`), sinktest.Accept), "injected")
	s.ledger.catalog = late.client
	l.write(s, 1, `a {"id":2}`)
	says(t, late.arrive(), "another writer")
	l.topic("a").hasLines("id", "2")
	l.topic("a").hasNoOrphans()
}

func TestTheLossOfATablesRowsIsReportedUntilARewind(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Upsert)
	s := l.openSet(at(0, 1))
	first, second := []string{`a {"id":1}`, `b {"id":1}`}, []string{`a {"id":2}`, `b {"id":2}`}
	l.write(s, 1, first...)
	rollBack := l.topic("a").checkpoint()
	l.write(s, 2, second...)
	rollBack()
	l.topic("b").takeAway()
	check(t, s.Watch(t.Context()))
	mentions(t, noticesOf(s), "table "+l.prefix+"a was rolled back")
	l.write(s, 3, `b {"id":3}`)
	mentions(t, noticesOf(l.openSet(inTerm(2, 4))), "table "+l.prefix+"b was dropped")

	waiting := inTerm(3, 2)
	waiting.Forget, waiting.Claimed = true, true
	if notices := noticesOf(l.openSet(waiting)); len(notices) != 2 {
		t.Errorf("a rewind that was not resumed leaves the notices %q", notices)
	}
	s = l.openSet(resumedAt(3, 2))
	l.write(s, 2, second...)
	if notices := noticesOf(s); len(notices) != 1 || !strings.Contains(notices[0], "b was dropped") {
		t.Errorf("a rewind that restores only table a leaves the notices %q", notices)
	}
	s = l.openSet(resumedAt(4, 1))
	l.write(s, 1, first...)
	l.write(s, 2, second...)
	check(t, s.Watch(t.Context()))
	mentions(t, noticesOf(s), "")
	l.topic("a").hasLines("id", "1 2")
	l.topic("b").hasLines("id", "1 2 3")
}

// resumedAt is the identity of an opening that resumes a rewind. Each term has one rewind.
func resumedAt(term, next uint64) sinks.Identity {
	id := inTerm(term, next)
	id.Forget, id.Claimed, id.Redelivers, id.Rewinds = true, true, next, term
	return id
}

func TestARewindExcusesOnlyTheRowsThatItRedelivers(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Upsert)
	s := l.openSet(at(0, 1))
	l.write(s, 1, `early {"id":1}`)
	l.write(s, 2, `early {"id":2}`, `late {"id":2}`)
	l.topic("early").takeAway()
	l.topic("late").takeAway()
	s = l.openSet(resumedAt(2, 2))
	l.write(s, 2, `early {"id":2}`, `late {"id":2}`)
	if notices := noticesOf(s); len(notices) != 1 || !strings.Contains(notices[0], "early was dropped") {
		t.Errorf("the notices are %q", notices)
	}
}

func TestARestoredLedgerDoesNotRepeatATablesRows(t *testing.T) {
	t.Parallel()
	// A backfill continues from the ledger's positions with new batch numbers.
	for name, again := range map[string]uint64{"from the log": 2, "in a backfill": 3} {
		for _, topic := range []string{"known", "new"} {
			t.Run(name+"/"+topic, func(t *testing.T) {
				t.Parallel()
				l := newSetLake(newLake(t, ""), datafile.Insert)
				s, ledger, line := l.openSet(at(0, 1)), l.settings.ledgerName(), topic+` {"id":2}`
				l.write(s, 1, `known {"id":1}`)
				backup := l.fake.Table(ledger)
				l.write(s, 2, line)
				l.fake.SetTable(ledger, backup)
				id := inTerm(2, again)
				id.Held = 2
				s = l.openSet(id)
				says(t, s.Deliver(t.Context(), setBatch(s, again, line), sinktest.Accept), "restored without it")
				refusalsAre(t, l.write(l.openSet(resumedAt(3, 1)), 1, line))
			})
		}
	}
}

func TestTablesContinueUnderANewLedgerOnceItIsAccepted(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Insert)
	l.write(l.openSet(at(0, 1)), 1, `a {"id":1}`, `b {"id":1}`)
	l.fake.SetTable(l.settings.ledgerName(), nil)
	accepted := inTerm(2, 2)
	accepted.Accepted = true
	l.write(l.openSet(accepted), 2, `a {"id":2}`)
	l.write(l.openSet(inTerm(3, 3)), 3, `b {"id":3}`)
	l.topic("a").hasLines("id", "1 2")
	l.topic("b").hasLines("id", "1 3")
}

func TestALedgerThatIsOlderThanItsTablesStopsTheSink(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Insert)
	s, ledger := l.openSet(at(0, 1)), l.settings.ledgerName()
	l.write(s, 1, `a {"id":1}`)
	backup, both := l.fake.Table(ledger), l.fake.Table(l.prefix+"a")
	l.write(s, 2, `a {"id":2}`)
	l.fake.SetTable(ledger, backup)
	if err := l.set().Open(t.Context(), inTerm(2, 3)); !errors.Is(err, sinks.ErrLacks) {
		t.Fatal(err)
	}
	s = l.openSet(inTerm(2, 2))
	says(t, s.Deliver(t.Context(), setBatch(s, 2, `a {"id":2}`), sinktest.Accept), "restored without it")
	l.fake.SetTable(l.prefix+"a", both)
	l.write(s, 2, `a {"id":2}`)
	l.topic("a").hasLines("id", "1 2")

	l.fake.SetTable(ledger, nil)
	says(t, l.set().Open(t.Context(), inTerm(3, 3)), "it is the ledger")
}

func TestARenamedSinkKeepsItsTables(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Insert)
	l.write(l.openSet(at(0, 1)), 1, `a {"id":1}`)
	id := inTerm(2, 2)
	id.Sink, id.Was = "renamed", id.Sink
	refusalsAre(t, l.write(l.openSet(id), 2, `a {"id":2}`))
	l.topic("a").hasLines("id", "1 2")
	says(t, l.table(l.settings.ledgerName()).sink().Open(t.Context(), id), "both for rows and as a ledger")

	l.settings.Ledger = "db.second"
	refusalsAre(t, l.write(l.openSet(at(0, 1)), 1, `a {"id":3}`, `b {"id":4}`), "0 belongs to another sink")
}

func TestASetIsAuditedTableByTable(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Insert)
	s, lines := l.openSet(at(0, 1)), []string{`a {"id":1}`, `b {"name":"x"}`, `c {"id":3}`}
	l.write(s, 1, lines...)
	b := setBatch(s, 1, lines...)
	readbacktest.Finds(t, l.set(), "equal", b)
	readbacktest.Finds(t, l.set(), "101 changed", setBatch(s, 1, lines[0], `b {"name":"y"}`))
	l.topic("c").takeAway()
	readbacktest.Finds(t, l.set(), "102 absent", b)
	r, err := l.set().ReadBack(t.Context())
	check(t, err)
	defer r.Close()
	if dropped, err := readback.AbilitiesOf(r).DroppedTables(t.Context()); err != nil || !slices.Equal(dropped, []string{l.prefix + "c"}) {
		t.Errorf("the dropped tables are %q: %v", dropped, err)
	}
	removal := l.set().Removal(t.Context(), sinks.Redelivery{Topics: []string{"a", "b", "c"}, Spans: []sinks.Span{{Topic: "b", Last: 9}, {Topic: "c"}}})
	if len(removal.Statements) != 1 || !strings.Contains(removal.Statements[0], "_b` WHERE") || strings.Contains(removal.Statements[0], "'c'") {
		t.Errorf("the removal is %+v", removal)
	}
}

func TestEqualKeysOfTwoTablesStayApart(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Upsert)
	s, lines := l.openSet(at(0, 1)), []string{`a {"id":1,"v":1}`, `b {"id":1,"v":2}`}
	l.write(s, 1, lines...)
	l.auditKeys(setBatch(s, 1, lines...)).finds()
	l.auditKeys(setBatch(s, 1, lines[0], `b {"id":1,"v":1}`)).finds(l.prefix + "b(id=1)")

	trial, err := l.set().Trial(t.Context())
	check(t, err)
	defer trial.Close()
	written := map[readback.Key]bool{}
	for _, rec := range topicRecords(0, append(lines, `new {"id":1}`)...) {
		var outcome readback.Outcome
		check(t, trial.Try(t.Context(), &rec, &outcome))
		written[outcome.Writes[0].Key] = true
	}
	check(t, trial.ScanStored(t.Context(), func(row *readback.KeyedRow, _ []readback.UniqueValue) error {
		delete(written, row.Key)
		return nil
	}))
	if len(written) != 1 || !l.lacksTable("new") {
		t.Errorf("%d keys have no row, want only that of the table which a trial must not create", len(written))
	}
}

func TestASetSkipsWhatARewindHasSuperseded(t *testing.T) {
	t.Parallel()
	for _, limit := range []int64{1, bufferBytes} {
		l := newSetLake(newLake(t, ""), datafile.Upsert)
		s := l.openSet(at(0, 1))
		s.bufferBytes = limit
		b := setBatch(s, 1, `a {"id":1}`, `b {"id":2}`, `a {"id":3}`)
		var offset int64
		read := b.Read
		b.Read = func(ctx context.Context, fn func(*record.Record) error) error {
			return read(ctx, func(rec *record.Record) error { offset = rec.Offset; return fn(rec) })
		}
		b.Superseded = func(int) record.Superseded { return record.Superseded{Whole: offset == 100} }
		check(t, s.Deliver(t.Context(), b, sinktest.Accept))
		l.topic("a").hasLines("id", "3")
	}
}

func TestTwoSourceTablesInOneMemberRaiseAWarning(t *testing.T) {
	event := func(schema string) string {
		const row = `{"field":"after","type":"struct","fields":[{"field":"id","type":"int32"}]}`
		return schema + ` {"schema":{"type":"struct","fields":[` + row + `]},` +
			`"payload":{"after":{"id":1},"source":{"schema":"` + schema + `","table":"users"},"op":"c"}}`
	}
	for _, isIntended := range []bool{false, true} {
		l := newSetLake(newLake(t, ""), datafile.Insert)
		l.mapping = &mapping.Config{Unwrap: "debezium"}
		l.settings.Table, l.settings.MergeTables = l.prefix+"{source.table}", isIntended
		s := l.openSet(at(0, 1))
		for i, schema := range []string{"shop", "shop", "crm"} {
			refusalsAre(t, l.write(s, uint64(i+1), event(schema)))
			if got, want := s.notices.Count(notice.TablesMerged) > 0, schema == "crm" && !isIntended; got != want {
				t.Errorf("mergeTables = %t, after batch %d: the warning is %t", isIntended, i+1, got)
			}
		}
	}
}

func TestNamesOfASet(t *testing.T) {
	for pattern, ledger := range map[string]string{"db.{topic}": "db.", "lake.eu.t_{topic}": "lake.eu.", "lake.{receiver}.{topic}": "lake.", "{receiver}.{topic}": "forebay."} {
		if got := (&Settings{Table: pattern}).ledgerName(); !strings.HasPrefix(got, ledger+"forebay_ledger_") {
			t.Errorf("the ledger of %s is %s", pattern, got)
		}
	}
	l := newSetLake(newLake(t, ""), datafile.Insert)
	l.settings.Table, l.settings.Location = "lake.{receiver}.{topic}", "file://"+t.TempDir()
	s := l.openSet(at(0, 1))
	refusalsAre(t, l.write(s, 1, `.. {"id":1}`, `forebay_x {"id":1}`, ` {"id":1}`), "1 reserved", "2 empty part")
	if got, want := l.table("lake.default.__").metadata().Location, l.settings.Location+"/lake/default/__"; got != want {
		t.Errorf("the table is in %s, want %s", icebergrows.Path(got), want)
	}
	preview, err := s.Preview(t.Context())
	check(t, err)
	line, _, _, err := preview.Append(t.Context(), nil, &topicRecords(0, `a.b {"id":1}`)[0])
	if !strings.HasPrefix(string(line), "lake.default.a_b\t") {
		t.Errorf("the preview is %q: %v", line, err)
	}
}

func TestABatchWithoutChangesNeedsNoCommit(t *testing.T) {
	t.Parallel()
	for _, many := range []bool{false, true} {
		l := newLake(t, "")
		name := l.settings.Table
		if many {
			name = newSetLake(l, datafile.Insert).settings.ledgerName()
		}
		s := l.build()
		check(t, s.Open(t.Context(), at(0, 1)))
		commits := func(seq, lastRefusal uint64) bool {
			b, noted := sinktest.NewBatch(1, seq, nil), false
			b.Unmarked, b.LastRefusal = func(context.Context) error { noted = true; return nil }, func() uint64 { return lastRefusal }
			check(t, s.Deliver(t.Context(), b, sinktest.Accept))
			check(t, s.(sinks.Watcher).Watch(t.Context()))
			marked := marksOf(t, l.fake.Table(name))[0].Next > seq
			if marked == noted {
				t.Fatalf("batch %d: marked = %t, and noted in the log = %t", seq, marked, noted)
			}
			return marked
		}
		if commits(1, 0) || !commits(2, 7) || commits(3, 0) {
			t.Errorf("many = %t: only a batch with a refusal needs a commit", many)
		}
		opened := laneOf(s)
		opened.markedAt = opened.markedAt.Add(-refreshEvery)
		if !commits(4, 0) || commits(5, 0) {
			t.Errorf("many = %t: old positions are not refreshed once", many)
		}
	}
}

func marksOf(t *testing.T, m *catalog.Metadata) state.Marks {
	v, err := state.Read(m)
	check(t, err)
	return v.Marks
}

func laneOf(s sinks.Sink) *lane {
	if set, ok := s.(*TableSet); ok {
		return set.lane
	}
	return s.(*Sink).lane
}

func TestABadRequestRefusesOnlyTheRecordsOfATableThatWasNeverWritten(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Insert)
	s := l.openSet(at(0, 1))
	l.write(s, 1, `known {"id":1}`)
	reject := func(topic string) {
		l.fake.SetHook(func(r *http.Request, _ func()) int {
			if strings.HasSuffix(r.URL.Path, "_"+topic) {
				return http.StatusBadRequest
			}
			return catalogtest.Pass
		})
	}
	reject("known")
	waits := func(s *TableSet, seq uint64) {
		t.Helper()
		err := s.Deliver(t.Context(), setBatch(s, seq, `known {"id":2}`), func(_ context.Context, all []sinks.Refusal) error {
			return fmt.Errorf("%d records were refused", len(all))
		})
		if !catalog.IsInvalid(err) || sinks.IsPermanent(err) {
			t.Errorf("got %v, want the catalog's error, to be retried", err)
		}
	}
	waits(s, 2)
	waits(l.openSet(at(1, 1)), 1)
	successor := l.openSet(inTerm(2, 2))
	waits(successor, 2)

	reject("invalid")
	refusalsAre(t, l.write(successor, 2, `known {"id":2}`, `invalid {"id":3}`), "1 400")
	l.topic("known").hasLines("id", "1 2")
}

func TestARewindOfOneTopicEndsOnlyTheLossOfItsTable(t *testing.T) {
	t.Parallel()
	l := newSetLake(newLake(t, ""), datafile.Upsert)
	s := l.openSet(at(0, 1))
	l.write(s, 1, `a {"id":1}`, `b {"id":1}`, `c {"id":1}`)
	rollBackA, rollBackB, rollBackC := l.topic("a").checkpoint(), l.topic("b").checkpoint(), l.topic("c").checkpoint()
	l.write(s, 2, `a {"id":2}`, `b {"id":2}`, `c {"id":2}`)
	rollBackA()
	rollBackB()
	check(t, s.Watch(t.Context()))
	mentions(t, noticesOf(s), "add --topic a.")

	s = l.set()
	check(t, s.Open(provenance.WithRedelivered(t.Context(), func(topic string) bool { return topic == "a" }), resumedAt(2, 2)))
	l.write(s, 2, `a {"id":2}`)
	rollBackC()
	check(t, s.Watch(t.Context()))
	notices := strings.Join(noticesOf(s), "\n")
	if strings.Contains(notices, "a was rolled") || !strings.Contains(notices, "b was rolled") || !strings.Contains(notices, "c was rolled") {
		t.Errorf("the notices are %s", notices)
	}
}
