package mapping

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/sinks"
)

// updateOf returns an update of a table whose column v has the given schema, or no schema if that is "".
func updateOf(connector, schema, before, value string) *record.Record {
	payload := fmt.Sprintf(`{"before":%s,"after":{"id":1,"n":2,"v":%s},"source":{"connector":%q,"schema":"shop","table":"items"},"op":"u"}`, before, value, connector)
	if schema != "" {
		payload = fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[`+
			`{"field":"id","type":"int32"},{"field":"n","type":"int32"},{"field":"v",%s}]}]},"payload":%s}`, schema, payload)
	}
	return &record.Record{Topic: "t", Key: []byte(`{"id":1}`), Value: []byte(payload)}
}

func warningsAfter(t *testing.T, p *Program, rec *record.Record) string {
	t.Helper()
	if err := p.MapRows(rec, &sinks.Rows{Keyed: true, ColumnsOnly: true}); err != nil {
		t.Fatal(err)
	}
	return record.Reveal(strings.Join(p.Notices(), "\n"))
}

const vectorSchema = `"type":"array","name":"io.debezium.data.DoubleVector","items":{"type":"double"}`

func TestUpdateWithoutBeforeWarnsOfErasableFields(t *testing.T) {
	for name, test := range map[string]struct {
		connector, schema, value string
		exclude                  []string
		warns                    bool
	}{
		"vector":             {schema: vectorSchema, warns: true},
		"smallint[]":         {schema: `"type":"array","items":{"type":"int16"}`, warns: true},
		"timestamptz[]":      {schema: `"type":"array","items":{"type":"string","name":"io.debezium.time.ZonedTimestamp"}`, warns: true},
		"fractions":          {value: "[0.5,1.0]", warns: true},
		"integer[]":          {schema: `"type":"array","items":{"type":"int32"}`},
		"text[]":             {schema: `"type":"array","items":{"type":"string"}`},
		"uuid[]":             {schema: `"type":"array","items":{"type":"string","name":"io.debezium.data.Uuid"}`},
		"text":               {schema: `"type":"string"`},
		"texts with a point": {value: `["a.b"]`},
		"excluded":           {schema: vectorSchema, exclude: []string{"v"}},
		"another database":   {schema: vectorSchema, connector: "mysql"},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := Compile(Config{Unwrap: "debezium", Exclude: test.exclude})
			if err != nil {
				t.Fatal(err)
			}
			got := warningsAfter(t, p, updateOf(cmp.Or(test.connector, "postgresql"), test.schema, "null", cmp.Or(test.value, "null")))
			isComplete := strings.Contains(got, `values of "v"`) && strings.Contains(got, `ALTER TABLE "shop"."items" REPLICA IDENTITY FULL`)
			if (got != "") != test.warns || isComplete != test.warns {
				t.Errorf("the notices are %q", got)
			}
		})
	}
}

func TestReplicaIdentityWarningEndsWithWholeBefore(t *testing.T) {
	p, err := Compile(Config{Unwrap: "debezium"})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		before string
		warns  bool
	}{{"null", true}, {`{"id":1,"n":0,"v":null}`, true}, {`{"id":1,"n":1,"v":null}`, false}} {
		if got := warningsAfter(t, p, updateOf("postgresql", vectorSchema, step.before, "null")); (got != "") != step.warns {
			t.Errorf("after an update with before = %s, the notices are %q", step.before, got)
		}
	}
}

func TestRecordedEventsWarnOnlyWithTheDefaultReplicaIdentity(t *testing.T) {
	for table, want := range map[string]string{"usual": `values of "prices",`, "whole": ""} {
		p, err := Compile(Config{Unwrap: "debezium", When: `op != "t"`})
		if err != nil {
			t.Fatal(err)
		}
		var got string
		for _, rec := range debezium.Recorded(t, "schemas", table) {
			got = warningsAfter(t, p, &rec)
		}
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("the notices for table %s are %q, want %q", table, got, want)
		}
	}
}
