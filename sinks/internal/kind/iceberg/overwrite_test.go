package iceberg

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/internal/test/icebergrows"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

// keyedLake upserts JSON by the field id.
func keyedLake(t *testing.T) *lake {
	l := newLake(t, "")
	l.byFields()
	l.settings.ModeKeys = datafile.ModeKeys{Mode: datafile.Upsert, Key: []string{"id"}, DeleteOnNil: true}
	return l
}

// takeEvents makes a keyedLake take those of changeEvent, by their own key.
func (l *lake) takeEvents() {
	l.mapping = &mapping.Config{Unwrap: "debezium"}
	l.settings.Key, l.settings.DeleteOnNil = nil, false
	l.settings.Types = map[string]string{"id": "long", "a": "string", "b": "string"}
}

const toasted = "__debezium_unavailable_value"

// changeEvent returns a line for keyedBatch.
func changeEvent(op string, id int, a, b string) string {
	before, after := "null", fmt.Sprintf(`{"id":%d,"a":%q,"b":%q}`, id, a, b)
	if op == "d" {
		before, after = after, before
	}
	return fmt.Sprintf(`{"id":%d}|{"before":%s,"after":%s,"source":{},"op":%q}`, id, before, after, op)
}

// keyedBatch takes lines of "VALUE", "KEY|VALUE" or, for a tombstone, "KEY|".
func keyedBatch(s *Sink, lines ...string) sinks.Batch {
	seq := s.lane.held
	recs := sinktest.Records(int64(seq)*10_000, len(lines))
	for i, line := range lines {
		switch key, value, hasKey := strings.Cut(line, "|"); {
		case !hasKey:
			recs[i].Value = []byte(line)
		case value == "":
			recs[i].Key, recs[i].Value = []byte(key), nil
		default:
			recs[i].Key, recs[i].Value = []byte(key), []byte(value)
		}
	}
	b := sinktest.NewBatch(s.lane.id.Term, seq, recs)
	b.ID.Lane = s.lane.id.Lane
	return b
}

// send delivers the lane's next batch. It returns the refusals, each after its record's index.
func (l *lake) send(s *Sink, lines ...string) (refused []string) {
	l.t.Helper()
	check(l.t, s.Deliver(l.t.Context(), keyedBatch(s, lines...), func(_ context.Context, all []sinks.Refusal) error {
		for _, r := range all {
			refused = append(refused, fmt.Sprint(r.Offset%10_000, " ", r.Reason))
		}
		return nil
	}))
	return refused
}

// lines returns the sorted rows, with "-" for null.
func (l *lake) lines(columns string) string {
	var all []string
	for row := range l.read().Rows(l.t) {
		var cells []string
		for column := range strings.SplitSeq(columns, ",") {
			if v := row.Get(column); v.IsNull() {
				cells = append(cells, "-")
			} else {
				cells = append(cells, v.String())
			}
		}
		all = append(all, strings.Join(cells, ","))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (l *lake) hasLines(columns, want string) {
	l.t.Helper()
	if got := l.lines(columns); got != want {
		l.t.Fatalf("the rows of %s are\n%s, want\n%s", columns, got, want)
	}
}

func notifies(t *testing.T, s *Sink, text string) {
	t.Helper()
	says(t, fmt.Errorf("%s", noticesOf(s)), text)
}

type upsertCase struct {
	prepare       func(l *lake)
	records       []string
	columns, rows string
	// refused has a part of each reason.
	refused []string
}

func upsertCases() map[string]upsertCase {
	event := changeEvent
	return map[string]upsertCase{
		"the life of a key": {
			prepare: (*lake).takeEvents,
			records: []string{
				event("d", 9, "", ""), event("c", 1, "a", "b"), event("u", 1, "c", "d"), event("d", 1, "", ""), `{"id":1}|`,
				event("c", 1, "e", "f"), event("r", 2, "g", "h"), event("d", 2, "", ""), event("c", 3, "g", "h"),
				`{"before":null,"after":null,"source":{},"op":"t"}`,
			},
			columns: "id,a,b,_op", rows: "1,e,f,- 3,g,h,-", refused: []string{"truncate"},
		},
		"unchanged values, also of the partition": {
			prepare: func(l *lake) {
				l.takeEvents()
				l.settings.PartitionBy = []string{"a"}
			},
			records: []string{
				event("c", 1, "a", "b"), event("u", 1, "c", toasted), event("u", 2, "c", toasted), event("u", 1, toasted, toasted),
				event("c", 3, "a", "b"), event("d", 3, "other", ""), event("u", 3, toasted, "b"),
			},
			columns: "id,a,b", rows: "1,c,b", refused: []string{`column "b", and no stored row`, `column "a", and no stored row`},
		},
		"a longer key": {
			prepare: (*lake).takeEvents,
			records: []string{event("c", 1, "a", "b"), strings.Replace(event("c", 1, "c", "d"), "}", `,"a":"c"}`, 1)},
			columns: "id,a", rows: "1,a", refused: []string{"rows would be merged"},
		},
		"versions": {
			prepare: func(l *lake) { l.settings.Version = "v" },
			records: []string{
				`{"id":1,"v":256,"a":"a"}`, `{"id":1,"v":256,"a":"b"}`, `{"id":1,"v":-1,"a":"c"}`, `{"id":1,"a":"d"}`, `{"id":1,"v":9}|`,
				`{"id":2,"a":"e"}`, `{"id":2,"v":1,"a":"f"}`, `{"id":3,"v":7}`, `3|`, `{"id":3,"v":2}`, `{"v":1}`,
			},
			columns: "id,v,a", rows: "1,256,b 2,1,f 3,2,-", refused: []string{`key column "id" has no value`},
		},
		"a version that comes later": {
			prepare: func(l *lake) {
				l.send(l.open(at(1, 1)), `{"id":1}`, `{"id":2}`)
				l.settings.Version = "v"
			},
			records: []string{"2|", `{"id":1,"v":2}`, `{"id":1,"v":1}`},
			columns: "id,v", rows: "1,2",
		},
		"a key of two columns": {
			prepare: func(l *lake) { l.settings.Key = []string{"b", "a"} },
			records: []string{
				`{"a":"xy","b":"","n":1}`, `{"a":"x","b":"y","n":2}`, `{"a":"","b":"xy","n":3}`, `{"a":"xy","b":"","n":4}`, `{"a":"x","b":"y"}|`,
			},
			columns: "n", rows: "3 4",
		},
		"a widened key": {
			prepare: func(l *lake) {
				l.settings.Types = map[string]string{"id": "int"}
				l.send(l.open(at(1, 1)), `{"id":-1,"n":1}`)
				l.settings.Types = nil
			},
			records: []string{`{"id":5000000000,"n":2}`, `{"id":-1,"n":3}`},
			columns: "id,n", rows: "-1,3 5000000000,2",
		},
		"absent fields are reset": {
			prepare: func(*lake) {},
			records: []string{`{"id":1,"a":"a"}`, `{"id":1,"b":"b"}`},
			columns: "a,b", rows: "-,b",
		},
		"absent fields are kept": {
			prepare: func(l *lake) {
				l.settings.Absent, l.settings.Version = datafile.Keep, "v"
				l.settings.Types = map[string]string{"s": "struct<l:list<long>,p:string>"}
				l.settings.PartitionBy = []string{"s.p"}
			},
			records: []string{
				`{"id":1,"v":1,"a":"a","b":"b","s":{"l":[7,8],"p":"p"}}`, `{"id":1,"v":3,"b":null}`, `{"id":1,"v":2,"a":"old"}`, `{"id":1,"a":"c"}`,
				`{"id":2,"v":1,"a":"a"}`, `2|`, `{"id":2,"v":1,"b":"b"}`,
			},
			columns: "id,a,b,s.p", rows: "1,a,-,p 2,-,b,-", refused: []string{`version column "v" has no value`},
		},
		"an exact column follows its field": {
			prepare: func(l *lake) {
				l.settings.Absent = datafile.Keep
				l.send(l.open(at(1, 1)), `{"id":1,"n":1}`)
			},
			records: []string{`{"id":1,"n":1.5}`, `{"id":1}`, `{"id":2,"n":2.5}`, `{"id":2,"n":2}`},
			columns: "id,n,n_exact", rows: "1,-,1.5 2,2,-",
		},
		"the rest is merged": {
			prepare: func(l *lake) {
				l.mapping.Rest = "_rest"
				l.settings.Absent, l.settings.AddColumns = datafile.Keep, false
				l.send(l.open(at(1, 1)), `{"id":1,"n":1}`)
			},
			records: []string{`{"id":1,"n":"no","x":1,"y":2}`, `{"id":1,"z":3,"y":null}`, `{"id":1,"n":4}`, `{"id":2,"x":null}`},
			columns: "n,_rest", rows: `-,- 4,{"x":1,"z":3}`,
		},
		"columns outside the mapping stay": {
			prepare: func(l *lake) {
				l.send(l.open(at(1, 1)), `{"id":1,"a":"a","b":"b"}`, `{"id":2}`)
				l.mapping = &mapping.Config{Columns: []sinks.Column{{Name: "id", Value: "int(key)"}, {Name: "a", Value: "value"}}}
			},
			records: []string{"1|c", "2|", "3|d"},
			columns: "id,a,b", rows: "1,c,b 3,d,-",
		},
		"no mapping": {
			prepare: func(l *lake) { l.mapping, l.settings.Key = nil, []string{"key"} },
			records: []string{"1|a", "2|b", "|c", "1|d", "2|", "|e"},
			columns: "key,value", rows: ",e 1,d",
		},
		"all rows of a record or none": {
			prepare: func(l *lake) {
				l.settings.Absent = datafile.Keep
				l.send(l.open(at(1, 1)), `{"id":1,"a":"a","n":1}`)
				l.alterFields(func(fields []iceberg.NestedField, _ int) []iceberg.NestedField {
					fields[1].Required = true
					return fields
				})
				l.mapping.Each = "json(value)"
			},
			records: []string{`[{"id":1,"n":2},{"id":2,"a":"b"},{"id":3}]`, `[{"id":4,"a":"c"},{"id":4,"n":3}]`, `[{"id":2}]`},
			columns: "id,a,n", rows: "1,a,1 4,c,3", refused: []string{"is required", "is required"},
		},
	}
}

// The result depends neither on the bounds of the batches, nor on the memory.
func TestUpsertRows(t *testing.T) {
	t.Parallel()
	for name, c := range upsertCases() {
		for way, by := range map[string]struct{ records, memory int }{"one run": {100, passBytes}, "singly": {1, passBytes}, "passes": {100, 100}} {
			t.Run(name+"/"+way, func(t *testing.T) {
				l := keyedLake(t)
				c.prepare(l)
				s := l.open(at(0, 1))
				s.passBytes = by.memory
				var refused []string
				for some := range slices.Chunk(c.records, by.records) {
					refused = append(refused, l.send(s, some...)...)
				}
				if !slices.EqualFunc(refused, c.refused, strings.Contains) {
					t.Errorf("the refusals are %q, want %q", refused, c.refused)
				}
				l.hasLines(c.columns, c.rows)
				l.hasNoOrphans()
			})
		}
	}
}

// upsertRecordedEvents expects the rows that the SQL sinks make of a real Debezium's events.
func upsertRecordedEvents(t *testing.T, l *lake) {
	l.mapping = &mapping.Config{Unwrap: "debezium"}
	l.settings.Mode = datafile.Upsert
	l.settings.Types = map[string]string{"wall": "string", "wall3": "string", "moment": "string"} // some are infinite
	s := l.open(at(0, 1))
	for some := range slices.Chunk(debezium.Recorded(t, "schemas", "usual"), 3) {
		check(t, s.Deliver(t.Context(), sinktest.NewBatch(1, s.lane.held, some), func(_ context.Context, refused []sinks.Refusal) error {
			if len(refused) > 0 {
				t.Errorf("the refusals are %v", refused)
			}
			return nil
		}))
	}
	l.hasLines("id,qty,price", "1,7,2000 2,-2147483648,-999999999999 5,2,- 6,0,- 7,0,-")
	for row := range l.read().Rows(t) {
		if body := row.Get("body").String(); row.Get("id").String() == "5" && len(body) != 2400 {
			t.Errorf("the unchanged value is %q", body)
		}
	}
}

// upsertLanesCollide lets the lanes race for the table, and for one key.
func upsertLanesCollide(t *testing.T, l *lake) {
	l.byFields()
	l.settings.ModeKeys = datafile.ModeKeys{Mode: datafile.Upsert, Key: []string{"id"}, Version: "v"}
	var lanes sync.WaitGroup
	for lane := range uint32(3) {
		s := l.sink()
		lanes.Go(func() {
			err := s.Open(t.Context(), at(lane, 1))
			for v := lane; err == nil && v < 9; v += 3 {
				b := keyedBatch(s, fmt.Sprintf(`{"id":%d,"v":%d}`, lane, v), fmt.Sprintf(`{"id":9,"v":%d}`, v))
				err = s.Deliver(t.Context(), b, sinktest.Accept)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	lanes.Wait()
	l.hasLines("id,v", "0,6 1,7 2,8 9,8")
}

func TestUpsertInSeveralPasses(t *testing.T) {
	t.Parallel()
	result := func(memory int) (all []string) {
		l, random := keyedLake(t), rand.New(rand.NewPCG(1, 2))
		l.takeEvents()
		l.settings.Version, l.settings.PartitionBy = "_offset", []string{"bucket(3, a)"}
		s := l.open(at(0, 1))
		s.passBytes = memory
		for range 3 {
			var events []string
			for i := range 1500 {
				op, b := "uuuud"[i%5:][:1], []string{toasted, strings.Repeat("b", i%500)}[random.IntN(2)]
				events = append(events, changeEvent(op, random.IntN(1000), fmt.Sprint("a", i), b))
			}
			all = append(all, l.send(s, events...)...)
		}
		if n := len(l.metadata().Snapshots); n != 4 {
			t.Errorf("%d snapshots, want the opening's and one for each run", n)
		}
		return append(all, l.lines("id,a,b"))
	}
	if diff := cmp.Diff(result(passBytes), result(50_000)); diff != "" {
		t.Error(diff)
	}
}

// tenKeys returns a sink that has written the ids from 0 to 9 in two files, and the first file.
func (l *lake) tenKeys() (*Sink, iceberg.DataFile) {
	s := l.open(at(0, 1))
	var lines []string
	for id := range 9 {
		lines = append(lines, fmt.Sprintf(`{"id":%d,"v":1,"a":"o","b":"o"}`, id))
	}
	l.send(s, lines...)
	first := l.read().Entries[0].DataFile()
	l.send(s, `{"id":9,"v":1,"a":"o","b":"o"}`)
	return s, first
}

func TestUpsertFiles(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s, _ := l.tenKeys()
	l.send(s, `{"id":0}`)
	l.summarySays("operation=overwrite total-data-files=3 total-delete-files=1 total-position-deletes=1")
	l.send(s, "1|", "9|")
	l.summarySays("total-data-files=2 total-delete-files=1 total-position-deletes=2")
	l.send(s, "2|")
	l.summarySays("total-data-files=2 total-delete-files=0 total-records=7")
	s.settings.Deletes = ByRewrite
	l.send(s, "3|")
	l.summarySays("total-data-files=2 total-delete-files=0 total-records=6")
	l.hasLines("id", "0 4 5 6 7 8")
	l.hasNoOrphans()
}

func TestUpsertReadsOnlyFilesThatMayHaveAKey(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s, first := l.tenKeys()
	check(t, os.Remove(icebergrows.Path(first.FilePath())))
	l.send(s, "-1|", "9|", "256|")
	l.summarySays("total-records=9")
	says(t, s.Deliver(t.Context(), keyedBatch(s, "8|"), sinktest.Accept), "does not exist. If its snapshot has just expired")
}

func TestUpsertMeetsOtherWriters(t *testing.T) {
	t.Parallel()
	lane := func(lines ...string) func(*lake, iceberg.DataFile) {
		return func(l *lake, _ iceberg.DataFile) { l.send(l.open(at(1, 1)), lines...) }
	}
	deletes := func(position int64) func(*lake, iceberg.DataFile) {
		return func(l *lake, first iceberg.DataFile) {
			l.addFile(iceberg.ManifestContentDeletes, l.deleteFile(iceberg.EntryContentPosDeletes, first, position).Build())
		}
	}
	for name, c := range map[string]struct {
		meanwhile func(l *lake, first iceberg.DataFile)
		rows      string
		again     bool
	}{
		"other keys":       {lane(`{"id":2,"v":2,"a":"x"}`), "-1,n,- 0,n,o 1,o,o 2,x,o", false},
		"another row goes": {deletes(2), "-1,n,- 0,n,o 1,o,o", false},
		"the same new key": {lane(`{"id":-1,"v":1,"b":"x"}`), "-1,n,x 0,n,o 1,o,o 2,o,o", true},
		"a newer version":  {lane(`{"id":-1,"v":3,"a":"x"}`, `{"id":0,"v":3,"a":"x"}`), "-1,x,- 0,x,o 1,o,o 2,o,o", true},
		"the old row goes": {deletes(0), "-1,n,- 0,n,- 1,o,o 2,o,o", true},
		"a newer row goes": {deletes(1), "-1,n,- 0,n,o 1,n,- 2,o,o", true},
		"a compaction":     {func(l *lake, _ iceberg.DataFile) { l.compactLater(l.open(at(1, 1))) }, "-1,n,- 0,n,o 1,o,o 2,o,o", true},
	} {
		t.Run(name, func(t *testing.T) {
			l := keyedLake(t)
			l.settings.Version, l.settings.Absent = "v", datafile.Keep
			s, first := l.tenKeys()
			b := keyedBatch(s, `{"id":-1,"v":2,"a":"n"}`, `{"id":0,"v":2,"a":"n"}`, `{"id":1,"v":0,"a":"n"}`)
			read, again := b.Read, false
			b.Read = func(ctx context.Context, take func(*sinks.Record) error) error {
				again = true
				return read(ctx, take)
			}
			once(s, "commit", func() error {
				c.meanwhile(l, first)
				again = false
				return nil
			})
			check(t, s.Deliver(t.Context(), b, sinktest.Accept))
			l.hasLines("id,a,b", c.rows+" 3,o,o 4,o,o 5,o,o 6,o,o 7,o,o 8,o,o 9,o,o")
			l.hasNoOrphans()
			if again != c.again {
				t.Errorf("the batch was read again: %v, want %v", again, c.again)
			}
		})
	}
}

func TestUpsertMeetsARowThatReturns(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s, first := l.tenKeys()
	rollBack := l.checkpoint()
	l.addFile(iceberg.ManifestContentDeletes, l.deleteFile(iceberg.EntryContentPosDeletes, first, 0).Build())
	once(s, "commit", func() error { rollBack(); return nil })
	l.send(s, `{"id":0}`)
	l.hasLines("id", "0 1 2 3 4 5 6 7 8 9")
}

func TestUpsertKeepsSettledRefusals(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	l.takeEvents()
	s, other := l.open(at(0, 1)), l.open(at(1, 1))
	l.send(s, changeEvent("c", 1, "a", "b"))
	update := changeEvent("u", 2, "e", toasted)
	once(s, "commit", func() error { l.send(other, changeEvent("c", 2, "c", "d")); return nil })
	says(t, fmt.Errorf("%s", l.send(s, update)), "no stored row")
	l.hasLines("id,a,b", "1,a,b 2,c,d")

	once(s, "commit", func() error { l.send(other, `{"id":2}|`); return nil })
	says(t, s.Deliver(t.Context(), keyedBatch(s, update), sinktest.Accept), "written again")
	says(t, fmt.Errorf("%s", l.send(s, update)), "no stored row")
	l.hasLines("id,a,b", "1,a,b")
}

func TestUpsertConvergesAfterFaults(t *testing.T) {
	t.Parallel()
	for _, point := range []string{"create", "put", "commit", "answer"} {
		l := keyedLake(t)
		s, _ := l.tenKeys()
		rollBack := l.checkpoint()
		lines := []string{`{"id":0,"v":2}`, "1|", "9|"}
		const want = "0,2 2,1 3,1 4,1 5,1 6,1 7,1 8,1"
		once(s, point, func() error { return sinktest.ErrInjected })
		says(t, s.Deliver(t.Context(), keyedBatch(s, lines...), sinktest.Accept), sinktest.ErrInjected.Error())
		l.send(s, lines...)
		l.hasLines("id,v", want)

		rollBack()
		says(t, s.Watch(t.Context()), "rolled back")
		check(t, s.Close())
		check(t, s.Open(t.Context(), at(0, 3)))
		l.send(s, lines...)
		l.hasLines("id,v", want)
	}
}

func TestUpsertSkipsSupersededRows(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s := l.open(at(0, 1))
	l.send(s, `{"id":1,"n":1}`)
	b := keyedBatch(s, "1|", `{"id":1,"n":"no number"}`)
	b.Superseded = func(int) record.Superseded { return record.Superseded{Whole: true} }
	check(t, s.Deliver(t.Context(), b, func(_ context.Context, refused []sinks.Refusal) error {
		if len(refused) > 0 {
			t.Errorf("the refusals are %v", refused)
		}
		return nil
	}))
	l.hasLines("id,n", "1,1")
}

func TestUpsertNotices(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	s, _ := l.tenKeys()
	if notices := noticesOf(s); len(notices) > 0 {
		t.Errorf("the notices are %q", notices)
	}
	s.runInterval = 0
	l.send(s, `{"id":1,"v":1}`)
	notifies(t, s, `reset by upserts whose records do not contain their fields: "a", "b"`)
	notifies(t, s, "Increase gather.time")

	l = keyedLake(t)
	l.takeEvents()
	l.settings.Key = []string{"a"}
	s = l.open(at(0, 1))
	l.send(s, changeEvent("c", 1, "a", "b"))
	notifies(t, s, "a different key than its events")
}
