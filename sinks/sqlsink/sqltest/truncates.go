package sqltest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/record/provenance"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// truncateCases are the cases for the setting truncates.
type truncateCases struct{ FieldCases }

func (c truncateCases) truncates(t *testing.T) {
	t.Run("InOrder", c.inOrder)
	t.Run("Soft", c.soft)
	t.Run("RepeatedUpdate", c.repeatedUpdate)
	t.Run("Patterns", c.patterns)
	t.Run("Refused", c.refused)
	t.Run("UnknownPartitions", c.unknownPartitions)
	t.Run("Warning", c.warning)
}

// truncating is an open sink, with what the gateway would tell it about its records.
type truncating struct {
	sinks.Sink
	topics   []provenance.Topic
	outage   error
	isLetter bool
	seq      uint64
	offset   int64
}

func applyingTo(table string) sqlsink.Target {
	return sqlsink.Target{Table: table, Mode: sqlsink.Upsert, Key: []string{"id"}, Create: true, AddColumns: true, Truncates: "apply"}
}

func (c truncateCases) create(t *testing.T, table string) {
	c.DB.Exec(t, "CREATE TABLE "+table+" (id bigint PRIMARY KEY)")
}

// open returns a sink that receives a topic with one partition for each of the source tables.
func (c truncateCases) open(t *testing.T, target sqlsink.Target, source mapping.Config, tables ...string) *truncating {
	source.Unwrap = "debezium"
	s := &truncating{Sink: Open(t, c.sink(t, target, source), 1, 1)}
	for _, table := range tables {
		s.topics = append(s.topics, provenance.Topic{Name: "shop." + table, Partitions: 1})
	}
	return s
}

func (s *truncating) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	find := func(context.Context, string) ([]provenance.Topic, error) { return s.topics, s.outage }
	return s.Sink.Deliver(provenance.WithLetters(provenance.WithTopics(ctx, find), &s.isLetter), b, settle)
}

// events returns the events of a source table, such as public.carts. In steps, "t" is a truncate,
// and a number is the insert of that key, which is also its version.
func (s *truncating) events(table, steps string) (recs []record.Record) {
	schema, name, _ := strings.Cut(table, ".")
	for step := range strings.FieldsSeq(steps) {
		rec := record.Record{Topic: "shop." + table, Offset: s.offset}
		op, after, lsn := "t", "null", "0"
		if step != "t" {
			op, after, lsn = "c", `{"id":`+step+`}`, step
			rec.Key = []byte(after)
		}
		rec.Value = fmt.Appendf(nil, `{"op":%q,"before":null,"after":%s,"source":{"name":"shop","schema":%q,"table":%q,"lsn":%s}}`, op, after, schema, name, lsn)
		recs = append(recs, rec)
		s.offset++
	}
	return recs
}

func (s *truncating) deliver(t *testing.T, recs []record.Record, refused ...int64) []record.Refusal {
	t.Helper()
	s.seq++
	return Deliver(t, s, 1, s.seq, recs, refused...)
}

func (s *truncating) warnings() int {
	return len(s.Sink.(notice.Reporter).NoticeSet().Lasting(notice.TruncateRefused))
}

func byLSN() mapping.Config {
	return mapping.Config{Columns: []mapping.Column{{Name: "lsn", Value: "int(source.lsn)"}}}
}

func (c truncateCases) inOrder(t *testing.T) {
	target := applyingTo("emptied")
	target.Version = "lsn"
	s := c.open(t, target, byLSN(), "public.emptied")
	s.deliver(t, s.events("public.emptied", "t")) // the table does not exist yet
	c.create(t, "emptied")
	s.deliver(t, s.events("public.emptied", "1 2"))
	s.deliver(t, s.events("public.emptied", "3 t 4 t 5 6"))
	c.DB.Expect(t, "SELECT id FROM emptied ORDER BY id", "5 6")

	failed := errors.New("the leader was deposed")
	batch := sinktest.NewBatch(1, s.seq+1, s.events("public.emptied", "t"))
	if err := s.Deliver(t.Context(), batch, func(context.Context, []record.Refusal) error { return failed }); !errors.Is(err, failed) {
		t.Fatalf("got %v, want the error of settle", err)
	}
	c.DB.Expect(t, "SELECT id FROM emptied ORDER BY id", "5 6")

	s.deliver(t, s.events("public.emptied", "4 t 5 6 7")) // Debezium has restarted
	c.DB.Expect(t, "SELECT id FROM emptied ORDER BY id", "5 6 7")
}

func (c truncateCases) soft(t *testing.T) {
	c.create(t, "marked")
	target := applyingTo("marked")
	target.Version, target.SoftDelete = "lsn", "deleted"
	s := c.open(t, target, byLSN(), "public.marked")
	s.deliver(t, s.events("public.marked", "t")) // the table lacks the flag
	for range 2 {                                // Debezium repeats the events
		s.deliver(t, s.events("public.marked", "1 2 t 3"))
		c.DB.Expect(t, "SELECT id, lsn, "+flagSQL+" FROM marked ORDER BY id", "1|1|deleted 2|2|deleted 3|3|live")
	}

	reader, err := s.Sink.(readback.Source).ReadBack(t.Context())
	Must(t, err)
	defer reader.Close()
	keyed := readback.AbilitiesOf(reader).Keyed
	var outcome readback.Outcome
	Must(t, keyed.Try(t.Context(), &s.events("public.marked", "t")[0], &outcome))
	truncate, marked := readback.Truncation(&outcome), 0
	Must(t, keyed.ScanKeyed(t.Context(), func(row *readback.KeyedRow) error {
		for i, cell := range truncate.Cells {
			if !cell.Keeps && cell.Digest == row.Cells[i] && *readback.TableOf(row) == *readback.TableOf(truncate) {
				marked++
			}
		}
		return nil
	}))
	if marked != 2 {
		t.Errorf("an audit finds the truncate's flag in %d rows, want 2", marked)
	}
}

// repeatedUpdate: Debezium repeats an update with a placeholder, and the truncate that has removed its row.
func (c truncateCases) repeatedUpdate(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE toasted (id bigint PRIMARY KEY, body text)")
	s := c.open(t, applyingTo("toasted"), mapping.Config{}, "public.toasted")
	recs := s.events("public.toasted", "1 t 2")
	for _, i := range []int{0, 2} {
		toUpdate := strings.NewReplacer(`"op":"c"`, `"op":"u"`, `"after":{`, `"after":{`+placeholderBody+",")
		recs[i].Value = []byte(toUpdate.Replace(string(recs[i].Value)))
	}
	s.deliver(t, recs, 2)
}

func (c truncateCases) patterns(t *testing.T) {
	for prefix, expression := range map[string]string{
		"bysource_": "{source.schema}_{source.table}", "bytopic_": `{split(topic, ".")[1]}_{split(topic, ".")[2]}`,
	} {
		c.create(t, prefix+"eu_carts")
		c.create(t, prefix+"us_carts")
		s := c.open(t, applyingTo(prefix+expression), mapping.Config{}, "eu.carts", "us.carts", "eu.unseen")
		s.deliver(t, append(s.events("eu.carts", "1"), s.events("us.carts", "2")...))
		s.deliver(t, append(s.events("eu.unseen", "t"), s.events("eu.carts", "t 3")...))
		c.DB.Expect(t, "SELECT id FROM "+prefix+"eu_carts UNION ALL SELECT id FROM "+prefix+"us_carts ORDER BY id", "2 3")

		preview, err := s.Sink.(sinks.Previewer).Preview(t.Context())
		Must(t, err)
		out, _, refused, err := preview.Append(t.Context(), nil, &s.events("us.carts", "t")[0])
		if want := `{"truncate":"` + prefix + "us_carts\"}\n"; string(out) != want {
			t.Errorf("the preview is %q, want %q: %v, %v", out, want, refused, err)
		}
	}
}

// truncateScene has a sink that would apply the truncate at the end of recs, until a case changes it.
type truncateScene struct {
	*truncating
	table string
	recs  []record.Record
}

func (c truncateCases) refused(t *testing.T) {
	routeTo := func(topic string) func(*testing.T, *truncateScene) {
		return func(_ *testing.T, s *truncateScene) { s.topics[0].Name, s.recs[1].Topic = topic, topic }
	}
	addTopic := func(_ *testing.T, s *truncateScene) {
		s.topics = append(s.topics, provenance.Topic{Name: "shop.archive." + s.table, Partitions: 1})
	}
	fromArchive := func(rec *record.Record) {
		rec.Value = []byte(strings.Replace(string(rec.Value), "public", "archive", 1))
	}
	for i, test := range []struct {
		name, reason string
		// pattern and when may be "". TABLE stands for the name of the table.
		pattern, when string
		configure     func(*sqlsink.Target)
		change        func(*testing.T, *truncateScene)
	}{
		{name: "no setting", reason: `truncates = "apply"`, configure: func(s *sqlsink.Target) { s.Truncates = "" }},
		{name: "mergeTables", reason: "mergeTables", configure: func(s *sqlsink.Target) { s.MergeTables = true }},
		{name: "a failing condition", reason: "mapping.when", when: `row.id > 0 || op == "t"`},
		{name: "a pattern that reads the row", reason: "table setting", pattern: `{row.tenant ?? "TABLE"}`},
		{name: "partitions", reason: "3 partitions", change: func(_ *testing.T, s *truncateScene) { s.topics[0].Partitions = 3 }},
		{name: "lanes", reason: "3 lanes", change: func(_ *testing.T, s *truncateScene) { s.topics[0].Partitions, s.topics[0].Posted = 3, true }},
		{name: "a deleted topic", reason: "no longer exists", change: func(_ *testing.T, s *truncateScene) { s.topics = nil }},
		{name: "two topics", reason: "shop.archive", change: addTopic},
		{name: "two schemas", reason: "shop.archive", pattern: "{source.table}", change: addTopic},
		{name: "a routed topic", reason: "not named after", change: routeTo("everything")},
		{name: "another source's truncate", reason: "another source table", change: func(_ *testing.T, s *truncateScene) {
			s.recs = s.recs[1:]
			fromArchive(&s.recs[0])
		}},
		{name: "another source's row", reason: "another source table", change: func(_ *testing.T, s *truncateScene) { fromArchive(&s.recs[0]) }},
		{name: "a redrive", reason: "redriven", change: func(_ *testing.T, s *truncateScene) { s.isLetter = true }},
		{name: "a dead letter", reason: "dead letter", change: func(_ *testing.T, s *truncateScene) {
			s.recs[1].Headers = []record.Header{{Key: []byte(record.HeaderErrorSink)}}
		}},
		{name: "a foreign key", reason: "replica = true", change: func(t *testing.T, s *truncateScene) {
			c.DB.Exec(t, "CREATE TABLE referrer (id bigint, FOREIGN KEY (id) REFERENCES "+s.table+" (id) ON DELETE CASCADE)")
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			table := fmt.Sprint("unemptied", i)
			c.create(t, table)
			target := applyingTo(table)
			if test.pattern != "" {
				target.Table = strings.ReplaceAll(test.pattern, "TABLE", table)
			}
			if test.configure != nil {
				test.configure(&target)
			}
			s := &truncateScene{truncating: c.open(t, target, mapping.Config{When: test.when}, "public."+table), table: table}
			s.deliver(t, s.events("public."+table, "1"))
			s.recs = s.events("public."+table, "1 t")
			if test.change != nil {
				test.change(t, s)
			}
			reasonsHave(t, s.deliver(t, s.recs, 2), test.reason)
			c.DB.Expect(t, "SELECT id FROM "+table, "1")
			if s.warnings() != 1 {
				t.Error("the sink does not warn")
			}
		})
	}
}

func (c truncateCases) unknownPartitions(t *testing.T) {
	c.create(t, "waiting")
	s := c.open(t, applyingTo("waiting"), mapping.Config{}, "public.waiting")
	s.outage = errors.New("no broker responds")
	s.deliver(t, s.events("public.waiting", "1"))
	recs := s.events("public.waiting", "t 2")
	holdsBack(t, s, s.seq+1, recs, "no broker responds")
	s.outage = nil
	s.deliver(t, recs)
	c.DB.Expect(t, "SELECT id FROM waiting", "2")
}

// warning checks that only the refused truncate, or a later one, ends the warning.
func (c truncateCases) warning(t *testing.T) {
	c.create(t, "warned")
	s := c.open(t, applyingTo("warned"), mapping.Config{}, "public.warned")
	recs := s.events("public.warned", "1 t t")
	s.topics[0].Partitions = 2
	s.deliver(t, recs, 1, 2)
	s.topics[0].Partitions = 1
	c.DB.Exec(t, "ALTER TABLE warned ADD COLUMN note int")
	if s.deliver(t, recs[:2]); s.warnings() != 1 {
		t.Error("an earlier truncate has ended the warning")
	}
	if s.deliver(t, recs[2:]); s.warnings() != 0 {
		t.Error("the warning has outlasted its truncate")
	}
}
