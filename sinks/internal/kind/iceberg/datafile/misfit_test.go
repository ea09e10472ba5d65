package datafile

import (
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
)

func TestOnlyAStatedTypeChangesANumber(t *testing.T) {
	changed := []string{`{"f":1234567890123456.78}`, `{"f":"0.12345678901234567890123"}`, `{"n":"01234"}`, `{"d":"+4912"}`, `{"f":"007"}`}
	l := newLake(t, Settings{}, fields(t), nil)
	l.deliver(`{"f":0.30000000000000004,"n":1,"d":0.5}`)
	l.deliver(`{"f":19.989999999999998,"n":"0","d":"0.5"}`, `{"f":"NaN","n":"12"}`, `{"f":1e300}`, `{"f":18446744073709551616}`)
	l.wantRefusals()
	l.deliver(changed...)
	l.wantRefusals("in types", "in types", "in types", "in types", "in types")

	l = newLake(t, Settings{Types: map[string]string{"f": "double", "n": "long", "d": "decimal(38,18)"}}, fields(t), l.table)
	l.deliver(changed...)
	l.wantRefusals()
}

func TestTheAdvisedColumnTakesTheValue(t *testing.T) {
	for _, c := range []struct{ column, stated, value, advised string }{
		{"long", "", `10.75`, "decimal(38,18)"},
		{"long", "decimal(12,2)", `10.75`, "decimal(12,2)"},
		{"long", "", `"A1"`, "string"},
		{"long", "", `{"a":1}`, "string"},
		{"long", "", `true`, "string"},
		{"boolean", "", `2`, "string"},
		{"decimal(38,18)", "", `0.0012345678901234567`, "double"},
		{"decimal(38,18)", "", `1e25`, "double"},
		{"decimal(38,18)", "", `0.12345678901234567890123`, "string"},
		{"decimal(12,2)", "decimal(12,3)", `1.005`, "decimal(12,3)"},
	} {
		s := Settings{AddColumns: true}
		if c.stated != "" {
			s.Types = map[string]string{"v": c.stated}
		}
		l := newLake(t, s, fields(t), tableOf(t, "v:"+c.column))
		l.deliver(`{"v":` + c.value + `}`)
		l.wantRefusals("ADD COLUMN v " + c.advised)
		earlier := []*iceberg.Schema{l.table.Schema}
		l.table = tableOf(t, "v_old:"+c.column+",v:"+c.advised)
		l.table.Schemas = earlier
		l.deliver(`{"v":` + c.value + `}`)
		l.wantRefusals()
	}
}

func TestAPartitionByAMemberOfPlainJSON(t *testing.T) {
	const value = `{"address":{"country":"DE"}}`
	s := Settings{PartitionBy: []string{"address.country"}}
	fails(t, newLake(t, s, fields(t), nil).try(value), `value = 'json(value).address?.country'`)
	// No field would ever fill this column.
	s.Types = map[string]string{"address.country": "string"}
	fails(t, newLake(t, s, fields(t), nil).try(value), "not stored as a struct")

	s = Settings{PartitionBy: []string{"address_country"}}
	l := newLake(t, s, fields(t, sinks.Column{Name: "address_country", Value: "json(value).address?.country"}), nil)
	l.deliver(value)
	same(t, l.files[0].Partition(), map[int]any{1000: "DE"})
}

func TestPartitionsByTwoDecimals(t *testing.T) {
	s := Settings{PartitionBy: []string{"a", "b"}, Types: map[string]string{"a": "decimal(9,2)"}}
	l := newLake(t, s, fields(t), nil)
	fails(t, l.try(`{"a":1,"b":0.5}`), "both decimals")
	same(t, l.table == nil, true)
	l.table = tableOf(t, "a:decimal(9,2),b:decimal(9,2)", "a", "b")
	fails(t, l.try(`{"a":1}`), "both decimals")
	l.table = tableOf(t, "a:decimal(9,2),b:decimal(9,2)", "a", "bucket(2,b)")
	l.deliver(`{"a":1,"b":2}`)
	same(t, len(l.throughManifest().Partition()), 2)
}
