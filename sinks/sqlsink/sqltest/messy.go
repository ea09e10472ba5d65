package sqltest

import (
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
)

// advice follows what each refusal says.
func (c FieldCases) advice(t *testing.T) {
	sink := Open(t, c.sink(t, insertInto("zips"), ofJSON()), 1, 1)
	recs := Lines(`{"zip":12345,"n":1}`, `{"zip":"0"}`, `{"zip":"01234"}`, `{"zip":"","n":1}`, `{"zip":"N1"}`)
	Deliver(t, sink, 1, 1, recs[:1])
	const orNil = `json(value).FIELD == "" ? nil : json(value).FIELD`
	reasonsHave(t, Deliver(t, sink, 1, 2, recs[1:], 2, 3, 4), "leading zeros", orNil, "change the column's type")
	for i, column := range []mapping.Column{{Name: "zip", Type: "int"}, {Name: "zip", Value: strings.ReplaceAll(orNil, "FIELD", "zip")}} {
		Must(t, sink.Close())
		sink = Open(t, c.sink(t, insertInto("zips"), ofJSON(column)), 1, 1)
		Deliver(t, sink, 1, uint64(3+i), recs[2+i:3+i])
	}
	c.DB.Expect(t, "SELECT zip FROM zips ORDER BY _offset", "12345 0 1234 NULL")

	c.DB.Exec(t, `CREATE TABLE own_id (id int DEFAULT 1 PRIMARY KEY, zip int UNIQUE)`)
	sink = Open(t, c.sink(t, sqlsink.Target{Table: "own_id", Mode: sqlsink.Upsert}, ofJSON()), 1, 1)
	reasonsHave(t, Deliver(t, sink, 1, 1, recs[:1], 0), "set key")
}

// unseen previews records that only the table can judge.
func (c FieldCases) unseen(t *testing.T) {
	target := sqlsink.Target{Table: "unseen", Mode: sqlsink.Upsert, DeleteOnNil: true, AddColumns: true}
	preview, err := c.sink(t, target, ofJSON()).(sinks.Previewer).Preview(t.Context())
	Must(t, err)
	if preview.Close != nil {
		defer preview.Close()
	}
	for want, rec := range map[string]sinks.Record{
		`{"n":null,`:                     {Value: []byte(`{"n":null}`)},
		`{"delete":{"id":7}}`:            {Key: []byte(`{"id":7}`)},
		`{"delete":{"(primary key)":7}}`: {Key: []byte(`7`)},
	} {
		if out, _, refused, err := preview.Append(t.Context(), nil, &rec); !strings.HasPrefix(string(out), want) {
			t.Errorf("the preview is %s, want %s: %v, %v", out, want, refused, err)
		}
	}
}
