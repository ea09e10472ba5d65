package sqlite

import (
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/mapping"
)

func TestNoStatementDeletesWhatDoesNotComeAgain(t *testing.T) {
	const (
		offsets = `"partition" = 1 AND "offset" BETWEEN 5 AND 9);`
		where   = `DELETE FROM "t" WHERE (`
	)
	for name, c := range map[string]struct {
		columns, other, unsure, want string
		whole                        bool
	}{
		"default columns":    {other: "a", want: where + `"topic" = 'eu:a' AND ` + offsets},
		"with the receiver":  {columns: "receiver topic partition offset", other: "a", want: where + `"receiver" = 'eu' AND "topic" = 'a' AND ` + offsets},
		"one topic":          {columns: "partition offset", want: where + offsets},
		"two topics":         {columns: "partition offset", other: "b"},
		"two receivers":      {columns: "topic partition offset", other: "a"},
		"offsets used twice": {unsure: "they have gone back"},
		"no offsets":         {columns: "topic"},
		"the whole log":      {columns: "topic", whole: true, want: `DELETE FROM "t";`},
	} {
		t.Run(name, func(t *testing.T) {
			m := sinks.Mapping{When: "true"}
			for column := range strings.FieldsSeq(c.columns) {
				m.Columns = append(m.Columns, sinks.Column{Name: column, Value: column})
			}
			program, err := mapping.Compile(m)
			if err != nil {
				t.Fatal(err)
			}
			s, err := New(Config{Path: "unused.db", Table: "t", Mapper: program})
			if err != nil {
				t.Fatal(err)
			}
			r := s.Removal(t.Context(), sinks.Redelivery{
				Spans:  []sinks.Span{{Topic: "eu:a", Partition: 1, First: 5, Last: 9}},
				Topics: strings.Fields("eu:a " + c.other), Unsure: c.unsure, Whole: c.whole,
			})
			if got := strings.Join(strings.Fields(strings.Join(r.Statements, " ")), " "); got != c.want || (got == "" && r.Note == "") {
				t.Errorf("got %+v, want %s", r, c.want)
			}
		})
	}
}

func TestTheRemovalFitsTheStoredTable(t *testing.T) {
	for name, c := range map[string]struct {
		columns, want, note string
		ignores             bool
	}{
		"all of the origin": {columns: ", _topic text, _partition int, _offset int", want: `("_topic" = 'a' AND "_partition"`},
		"no topic":          {columns: ", _partition int, _offset int", want: `("_partition"`, note: "no column for the topic"},
		"no origin":         {want: `DELETE FROM "t";`, note: "no columns for partition"},
		"offsets as text":   {columns: ", _partition int, _offset text", want: `DELETE FROM "t";`, note: "as text"},
		"ignoreDuplicates":  {ignores: true, note: "existing rows are not updated"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := ofFields(t, dbPath(t), "t")
			if c.ignores {
				cfg.Mode, cfg.IgnoreDuplicates = Upsert, true
			}
			run(t, cfg.Path, "CREATE TABLE t (id int PRIMARY KEY"+c.columns+")")
			r := newSink(t, cfg).Removal(t.Context(), sinks.Redelivery{Spans: []sinks.Span{{Topic: "a"}}, Whole: true})
			if !strings.Contains(strings.Join(r.Statements, ""), c.want) || !strings.Contains(r.Note, c.note) || (c.note == "" && r.Note != "") {
				t.Errorf("got %+v, want %s and %q", r, c.want, c.note)
			}
		})
	}
}
